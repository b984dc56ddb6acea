package raft

import (
	"time"

	hraft "github.com/hashicorp/raft"
)

// truncateFirst is the time from a start to the truncation of a log that is too long.
const truncateFirst = 10 * time.Second

// cutLog makes raft take a checkpoint and truncate its log, and reports whether it did. raft refuses that before it has
// applied an entry, and right after a change of the configuration.
func (n *Node) cutLog() bool {
	err := n.raft.Snapshot().Error()
	if err != nil {
		n.cfg.Log.Debug("cannot truncate log", "err", err)
	}
	return err == nil
}

// lastUnneeded returns the last entry that is not kept for followers, in a log with the entries from first to end.
func (n *Node) lastUnneeded(first, end uint64) uint64 {
	byCount := end - min(end, n.cfg.trailingMax())
	kept := max(first, byCount+1)
	if n.cfg.TrailingLogs > 0 || n.segmentsAfter(kept) == 0 { // only entire segments free space
		return byCount
	}
	var e hraft.Log
	var bytes int64
	for i := end; i >= kept; i-- {
		if err := n.logs.GetLog(i, &e); err != nil { // GetLog has requested a repair
			break
		}
		if bytes += int64(len(e.Data)); bytes > n.cfg.SnapshotBytes {
			return i
		}
	}
	return byCount
}

// segmentsAfter counts the segments that begin after an entry.
func (n *Node) segmentsAfter(index uint64) (count int64) {
	all, _ := segmentFiles(n.cfg.Dir) // an error only postpones a truncation
	for _, s := range all {
		if s.BaseIndex > index {
			count++
		}
	}
	return count
}

// truncationOverdue reports whether the log is as long as it gets between two truncations. The counters that cause
// a truncation begin at 0 with each start, so a node that is switched off each night may never reach their limits.
func (n *Node) truncationOverdue() bool {
	s := n.Status()
	return s.LastIndex >= s.FirstIndex+n.cfg.trailingMax()+n.cfg.SnapshotThreshold ||
		n.segmentsAfter(s.FirstIndex)*int64(n.cfg.SegmentSize) >= 2*n.cfg.SnapshotBytes
}

// truncateAfterStart ends after one truncation, or with the node.
func (n *Node) truncateAfterStart() {
	for pause := truncateFirst; n.pause(pause) && n.Halted() == nil; pause = n.cfg.SnapshotInterval {
		if n.cutLog() {
			return
		}
	}
}
