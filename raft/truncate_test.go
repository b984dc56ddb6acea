package raft_test

import (
	"testing"
	"time"
)

func TestTrailingEntriesAreLimitedInBytes(t *testing.T) {
	for name, c := range map[string]struct {
		bytes       int
		trailing    uint64
		retain      func() uint64
		least, most uint64
	}{
		"large entries":   {bytes: 8 << 10, least: 7, most: 17},
		"small entries":   {bytes: 100, least: 60, most: 70},
		"explicit number": {bytes: 8 << 10, trailing: 40, least: 40, most: 49},
		"spare copy":      {bytes: 8 << 10, retain: func() uint64 { return 10 }, least: 50, most: 55},
	} {
		inFakeTime(t, func(t *testing.T) {
			h := newHome(t)
			h.cfg.SegmentSize, h.cfg.SnapshotThreshold = 16<<10, 1
			h.cfg.TrailingLogs, h.cfg.Retain = c.trailing, c.retain
			n, _ := h.ready(t)
			for i := range 60 {
				propose(t, n, string(sized(i, c.bytes)))
			}
			<-time.After(5 * time.Minute)
			s := n.Status()
			if kept := s.LastIndex - s.FirstIndex + 1; kept < c.least || kept > c.most {
				t.Errorf("%s: %d entries are kept, want %d to %d", name, kept, c.least, c.most)
			}
		})
	}
}

func TestRestartsDoNotPreventTruncation(t *testing.T) {
	for name, c := range map[string]struct {
		bytes               int
		threshold, trailing uint64
	}{"by count": {100, 20, 5}, "by bytes": {bytes: 8 << 10}} {
		inFakeTime(t, func(t *testing.T) {
			h := newHome(t)
			h.cfg.SegmentSize = 16 << 10
			h.cfg.SnapshotThreshold, h.cfg.TrailingLogs = c.threshold, c.trailing
			for day := range 8 {
				n, _ := h.ready(t)
				for i := range 5 {
					propose(t, n, string(sized(5*day+i, c.bytes)))
				}
				<-time.After(5 * time.Minute)
				if s := n.Status(); s.LastIndex-s.FirstIndex > 40 {
					t.Fatalf("%s: on day %d the log has the entries %d to %d", name, day, s.FirstIndex, s.LastIndex)
				}
				closeNode(t, n)
			}
		})
	}
}
