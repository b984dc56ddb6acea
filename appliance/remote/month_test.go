package remote_test

import (
	"testing"
	"testing/synctest"
	"time"

	"skerry.dev/skerry/appliance/remote"
)

func TestOnlyAPromptJumpUndoesAStepBack(t *testing.T) {
	const step = 10 * 24 * time.Hour
	for name, c := range map[string]struct {
		back, then string
		ahead      time.Duration
		want       int64
	}{
		"prompt jump":      {"2000-01-25 00:00:00", "2000-01-25 01:00:00", step, 11},
		"late jump":        {"2000-01-25 00:00:00", "2000-01-27 00:00:00", step, 0},
		"end of the month": {"2000-01-31 23:00:00", "2000-02-01 00:00:00", 0, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			at(t, c.back)
			l, ahead := &remote.Link{}, step
			l.UseClock(func() time.Time { return time.Now().Add(ahead) })
			l.Recall(remote.Usage{"2000-01": 100, "2000-02": 10}, nil)
			ahead = 0
			l.Add(1)
			if used := l.State().Used; used != 111 {
				t.Errorf("%s: %d bytes after the step back, want 111", name, used)
			}
			at(t, c.then)
			ahead = c.ahead
			if here := l.Here(); here["2000-02"] != c.want || here["2000-01"] != 111-c.want {
				t.Errorf("%s: %v, want %d in February", name, here, c.want)
			}
		})
	}
}
