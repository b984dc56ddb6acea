package remote_test

import (
	"bytes"
	"context"
	"errors"
	"io"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"skerry.dev/skerry/appliance/remote"
)

// carry reads n bytes over a link with the priority use, and returns how long that took.
func carry(t *testing.T, l *remote.Link, n int, use remote.Priority) time.Duration {
	t.Helper()
	return drain(t, l.Pace(l.Count(io.NopCloser(bytes.NewReader(make([]byte, n))))), n, use)
}

// drain is like carry, for an existing body.
func drain(t *testing.T, body *remote.Paced, n int, use remote.Priority) time.Duration {
	t.Helper()
	began := time.Now()
	defer func() { _ = body.Close() }()
	for buf := make([]byte, 16<<10); n > 0; {
		allowed, wait := body.Allow(256<<10, int(use))
		if allowed == 0 {
			time.Sleep(wait) //nolint:forbidigo // of a bubble
			continue
		}
		got, err := body.Read(buf[:min(allowed, len(buf))])
		if err != nil {
			t.Fatal(err)
		}
		n -= got
	}
	return time.Since(began)
}

func near(d, want time.Duration) bool { return (d - want).Abs() < want/10 }

func TestALineKeepsItsRate(t *testing.T) {
	for _, rate := range []int64{2_000, 250_000, 50_000_000} {
		synctest.Test(t, func(t *testing.T) {
			l := &remote.Link{}
			l.Limit(remote.Limits{Rate: rate})
			if took := carry(t, l, int(10*rate), remote.ForClient); !near(took, 10*time.Second) {
				t.Errorf("10 s at %d bytes a second took %v", rate, took)
			}
			if is := l.State(); !near(time.Duration(is.Speed), time.Duration(rate)) || is.Used != 10*rate {
				t.Errorf("it says %+v", is)
			}
			s, ok := remote.Takes(60*rate, l.Under(remote.Limits{}))
			if !ok || !near(s.Whole, time.Minute) || !near(s.Busy, s.Whole) {
				t.Errorf("another minute is to take %v (%v)", s, ok)
			}
		})
	}
}

func TestABodyOverTwoLinesIsAsSlowAsTheSlower(t *testing.T) {
	for _, rates := range [][2]int64{
		{100_000, 100_000}, {100_000, 1_000_000}, {1_000_000, 100_000}, {100_000, 0}, {0, 100_000},
	} {
		synctest.Test(t, func(t *testing.T) {
			first, second := &remote.Link{}, &remote.Link{}
			first.Limit(remote.Limits{Rate: rates[0]})
			second.Limit(remote.Limits{Rate: rates[1]})
			body := second.Pace(first.Pace(io.NopCloser(bytes.NewReader(make([]byte, 1_000_000)))))
			if took := drain(t, body, 1_000_000, remote.ForMirror); !near(took, 10*time.Second) {
				t.Errorf("1 MB over lines of %d bytes a second took %v", rates, took)
			}
		})
	}
}

func TestWhatTheSecondLineRefusesTheFirstHasForOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		first, second := &remote.Link{}, &remote.Link{}
		first.Limit(remote.Limits{Rate: 100_000})
		second.Limit(remote.Limits{Rate: 1000})
		body := second.Pace(first.Pace(io.NopCloser(bytes.NewReader(make([]byte, 100_000)))))
		refused := 0
		for buf := make([]byte, 100_000); refused < 10; refused++ {
			if n, _ := body.Allow(len(buf), int(remote.ForMirror)); n > 0 {
				refused = -1
				if _, err := body.Read(buf[:n]); err != nil {
					t.Fatal(err)
				}
			}
		}
		if n, wait := first.Pace(nil).Allow(10_000, int(remote.ForMirror)); n != 10_000 {
			t.Errorf("%d bytes of 10000 may come, others in %v", n, wait)
		}
	})
}

func TestTakeWaitsForALineAndNoLonger(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, began := &remote.Link{}, time.Now()
		if err := l.Take(t.Context(), 1<<40); err != nil || time.Since(began) > 0 {
			t.Errorf("without a limit: %v (%v)", time.Since(began), err)
		}
		l.Limit(remote.Limits{Rate: 100_000})
		for range 100 {
			if err := l.Take(t.Context(), 10_000); err != nil {
				t.Fatal(err)
			}
		}
		if took := time.Since(began); !near(took, 10*time.Second) {
			t.Errorf("1 MB at 100 kB a second took %v", took)
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if err := l.Take(ctx, 1_000_000); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("who went away: %v", err)
		}
	})
}

func TestWhoWaitsGoesFirst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := &remote.Link{}
		l.Limit(remote.Limits{Rate: 100_000})
		done := make(chan time.Duration, 1)
		go func() { done <- carry(t, l, 1_000_000, remote.ForMirror) }()
		time.Sleep(time.Second) //nolint:forbidigo // of a bubble
		if took := carry(t, l, 1_000_000, remote.ForClient); !near(took, 10*time.Second) {
			t.Errorf("a client that has the line for itself waits %v", took)
		}
		if took := <-done; !near(took, 21*time.Second) {
			t.Errorf("the mirror took %v", took)
		}
	})
}

// at advances the fake clock to a time. The clock of a synctest bubble starts at midnight on Saturday, 2000-01-01.
func at(t *testing.T, s string) {
	t.Helper()
	to, err := time.Parse(time.DateTime, s)
	if err != nil {
		t.Fatal(err)
	}
	time.Sleep(time.Until(to)) //nolint:forbidigo // of a bubble
}

func TestWindows(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const hour = 60
		l := &remote.Link{}
		limits := remote.Limits{Rate: 1000, Windows: []remote.Window{
			{From: (6*24 + 22) * hour, For: 8 * hour, Rate: 5000}, // the night to Sunday
			{From: 3 * 24 * hour, For: hour},                      // Wednesday
		}}
		l.Limit(limits)
		for _, step := range []struct {
			at   string
			wait time.Duration
			rate int64
		}{
			{"2000-01-01 21:59:30", 30 * time.Second, 1000},
			{"2000-01-01 22:00:00", 0, 5000},
			{"2000-01-02 05:59:59", 0, 5000},
			{"2000-01-02 06:00:00", 66 * time.Hour, 1000},
			{"2000-01-05 00:30:00", 0, 1000},
			{"2000-01-05 01:00:00", 93 * time.Hour, 1000},
		} {
			at(t, step.at)
			got, is := l.Wait(remote.ForMirror), l.State()
			if got != step.wait || is.Opens != step.wait || is.Rate != step.rate {
				t.Errorf("%s: wait %v, %+v", step.at, got, is)
			}
			if l.Wait(remote.ForClient) != 0 || l.Refuses() != nil {
				t.Errorf("%s: clients have to wait", step.at)
			}
		}
		// The transfer needs one hour of the next night.
		s, ok := remote.Takes(5000*3600, l.Under(limits))
		if !ok || !near(s.Whole, 94*time.Hour) || !near(s.Busy, time.Hour) {
			t.Errorf("a mirror has it in %v (%v)", s, ok)
		}
		limits.Closed = true
		l.Limit(limits)
		if err := l.Refuses(); !errors.Is(err, remote.ErrClosed) {
			t.Errorf("outside of the windows: %v", err)
		}
	})
}

// A transfer over two links needs both to be open, and both to have budget left.
func TestTheNarrowerLineSaysHowLongItTakes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // the clock starts on Saturday, 2000-01-01
		const hour = 60
		nights := remote.Limits{Rate: 1000, Windows: []remote.Window{{From: 6*24*hour + 22*hour, For: 4 * hour}}}
		sundays := remote.Limits{Rate: 500, Windows: []remote.Window{{From: 0, For: 24 * hour, Rate: 2000}}}
		for _, c := range []struct {
			name        string
			over        []remote.LinkState
			n           int64
			whole, busy time.Duration
		}{
			{
				"rates",
				[]remote.LinkState{{Rate: 1000}, {Rate: 100}},
				360_000, time.Hour, time.Hour,
			},
			{
				"a part of a rate",
				[]remote.LinkState{{Speed: 1000}, {Rate: 300, Sharing: 3}},
				360_000, time.Hour, time.Hour,
			},
			{"windows", []remote.LinkState{{Limits: nights}, {Limits: sundays}}, 3_600_000, 25 * time.Hour, time.Hour},
			{
				"months", []remote.LinkState{
					{Rate: 1000, Monthly: 3_600_000},
					{Monthly: 2_000_000, Used: 2_000_000},
				}, 1_800_000, 31*24*time.Hour + 30*time.Minute, 30 * time.Minute,
			},
		} {
			slices.Reverse(c.over)
			for range 2 {
				slices.Reverse(c.over)
				if s, ok := remote.Takes(c.n, c.over...); !ok || !near(s.Whole, c.whole) || !near(s.Busy, c.busy) {
					t.Errorf("%s: it takes %v (%v), want %v, and %v of it busy", c.name, s, ok, c.whole, c.busy)
				}
			}
		}
	})
}

func TestBytesOfAMonth(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		limits := remote.Limits{Monthly: 1000, Rate: 10}
		l := &remote.Link{}
		l.Limit(limits)
		at(t, "2000-01-11 00:00:00")
		l.Recall(remote.Usage{"2000-01": 300}, remote.Usage{"2000-01": 100})
		carry(t, l, 200, remote.ForClient)
		if is := l.State(); is.Used != 600 || is.Forecast/10 != 186 || l.Wait(remote.ForMirror) > time.Second {
			t.Errorf("%+v", is)
		}
		if s, ok := remote.Takes(400+1000+10, l.Under(limits)); !ok || !near(s.Whole, 49*24*time.Hour) { // on 1 March
			t.Errorf("more than two months may have takes %v (%v)", s, ok)
		}
		l.Recall(nil, remote.Usage{"2000-01": 500}) // other nodes have received more meanwhile
		if wait := l.Wait(remote.ForImage); !near(wait, 21*24*time.Hour) || l.Refuses() != nil {
			t.Errorf("spent: images wait %v, clients %v", wait, l.Refuses())
		}
		carry(t, l, 100, remote.ForClient)
		limits.Strict = true
		l.Limit(limits)
		if err := l.Refuses(); !errors.Is(err, remote.ErrSpent) {
			t.Errorf("spent for all: %v", err)
		}
		if here := l.Here(); here["2000-01"] != 600 {
			t.Errorf("came to this node: %v", here)
		}
		at(t, "2000-02-01 00:00:00")
		if is := l.State(); is.Used != 0 || l.Refuses() != nil || l.Wait(remote.ForImage) != 0 {
			t.Errorf("a new month: %+v", is)
		}
	})
}

func TestCopiesForPushesWaitForAClosedLineUnlessNobodyElseHasThem(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, limits := &remote.Link{}, remote.Limits{Monthly: 1000, Rate: 1000}
		l.Limit(limits)
		carry(t, l, 500, remote.ForClient)
		if l.Wait(remote.ForPush) != 0 || l.Wait(remote.ForRepair) == 0 {
			t.Error("beside a client a push waits, or repair does not")
		}
		carry(t, l, 500, remote.ForPush)
		if wait := l.Wait(remote.ForPush); wait < 24*time.Hour {
			t.Errorf("spent: pushes wait %v", wait)
		}
		limits.Pushes = true
		l.Limit(limits)
		if wait := l.Wait(remote.ForPush); wait != 0 {
			t.Errorf("spent, and needed: pushes wait %v", wait)
		}
	})
}

func TestNodesShareARate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := &remote.Link{}
		l.Limit(remote.Limits{Rate: 300_000, Sharing: 3})
		if took := carry(t, l, 1_000_000, remote.ForMirror); !near(took, 10*time.Second) || l.State().Rate != 300_000 {
			t.Errorf("a third of 300 kB a second: 1 MB took %v, %+v", took, l.State())
		}
		if err := l.Take(t.Context(), 500_000); err != nil || l.State().Used != 1_500_000 {
			t.Errorf("%+v (%v)", l.State(), err)
		}
	})
}

func TestALineWithoutLimitsCounts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := &remote.Link{}
		if took := carry(t, l, 1_000_000, remote.ForMirror); took != 0 || l.State().Used != 1_000_000 {
			t.Errorf("%v, %+v", took, l.State())
		}
	})
}
