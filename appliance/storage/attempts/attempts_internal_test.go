package attempts

import (
	"context"
	"log/slog"
	"math/rand/v2"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"skerry.dev/skerry/appliance/config/datadir"
)

const day = 24 * time.Hour

func midnight(after time.Time) time.Time { return after.Truncate(day).Add(day) }

// starter returns a function that starts a process on the same directory each time.
func starter(t *testing.T) func() *Counter {
	t.Helper()
	dir, err := datadir.Open(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = dir.Close() })
	return func() *Counter { return Open(dir, "job", slog.New(slog.DiscardHandler)) }
}

// die begins a job that calls last, and never returns.
func die(ctx context.Context, c *Counter, now time.Time, last func()) {
	defer func() { _ = recover() }()
	c.Run(ctx, now, func() {
		last()
		panic("killed")
	})
}

func TestRandomEndsAgreeWithAModel(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start, random := starter(t), rand.New(rand.NewPCG(1, 2))
		deaths, fatalDay := 0, 0
		for hour := 0; hour < 40*24; hour += random.IntN(8) {
			c, now := start(), time.Unix(int64(hour)*3600, 0)
			waits := deaths >= 2 && fatalDay == hour/24
			if got := c.Waits(now, midnight); got != waits || (c.Err() != nil) != (deaths >= 2) {
				t.Fatalf("hour %d, %d deaths: waits = %t, %v", hour, deaths, got, c.Err())
			}
			if waits {
				continue
			}

			switch random.IntN(6) {
			case 0: // a success
				c.Run(t.Context(), now, func() { c.Reset(t.Context()) })
				deaths = 0
			case 1: // an error
				c.Run(t.Context(), now, func() {})
			case 2: // an orderly stop that does not wait for the job
				ctx, stop := context.WithCancel(t.Context())
				die(ctx, c, now, func() { stop(); synctest.Wait() })
			default:
				die(context.WithoutCancel(t.Context()), c, now, func() {})
				deaths, fatalDay = deaths+1, hour/24
			}
		}
	})
}

func TestAClockThatWasAheadDelaysNothing(t *testing.T) {
	c := starter(t)()
	c.past.Store(&deaths{deathsMax, time.Now().Add(1000 * day)})
	if c.Waits(time.Now(), midnight) {
		t.Error("the job waits")
	}
}

func TestTheErrorNamesOnlyAnExistingLimit(t *testing.T) {
	c := starter(t)()
	c.past.Store(&deaths{Count: deathsMax})
	for limited, want := range map[bool]string{true: "memory limit of 128 MiB", false: "system log"} {
		c.memoryLimit = func() (int64, bool) { return 128 << 20, limited }
		if got := c.Err().Error(); !strings.Contains(got, "interrupted") || !strings.Contains(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
