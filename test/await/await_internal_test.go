package await

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"testing"
	"testing/synctest"
	"time"
)

// recorder keeps the failure of a test instead of ending the test.
type recorder struct {
	testing.TB
	failure string
}

func (r *recorder) Fatalf(format string, args ...any) { r.failure = fmt.Sprintf(format, args...) }

func TestPauses(t *testing.T) {
	for name, c := range map[string]struct {
		poller     Poller
		poll, want time.Duration // of one poll, and of three polls with their pauses
	}{
		"cheap poll":     {Within(time.Hour), 0, 100 * time.Millisecond},
		"expensive poll": {Within(time.Hour), 100 * time.Millisecond, 1100 * time.Millisecond},
		"slow poll":      {Within(time.Hour), time.Second, 5 * time.Second},
		"fixed":          {Within(time.Hour).Every(time.Millisecond), time.Second, 3002 * time.Millisecond},
		"backoff":        {Within(time.Hour).Every(time.Second).WithBackoff(), 0, 2100 * time.Millisecond},
		"past the limit": {Within(90 * time.Second), time.Minute, 182 * time.Second},
	} {
		synctest.Test(t, func(t *testing.T) {
			began, polls := time.Now(), 0
			c.poller.Until(t, name, func() bool {
				<-time.After(c.poll)
				polls++
				return polls == 3
			})
			if got := time.Since(began); got != c.want {
				t.Errorf("%s: took %s, want %s", name, got, c.want)
			}
		})
	}
}

func TestTimeoutFailsWithLastErrorAndDetails(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, began := &recorder{TB: t}, time.Now()
		Within(time.Minute).Showing(func() string { return "the log" }).Success(r, "a leader", func() error {
			return fmt.Errorf("none after %s", time.Since(began))
		})
		if want := "a leader: not within 1m0s: none after 1m0s\nthe log"; r.failure != want {
			t.Errorf("got %q, want %q", r.failure, want)
		}
	})
}

func TestPollEndsWithItsContext(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	err := Within(time.Minute).Poll(ctx, func() error { return io.EOF })
	if !errors.Is(err, context.Canceled) || !errors.Is(err, io.EOF) {
		t.Errorf("got %v", err)
	}
}

func TestCleanupCanPoll(t *testing.T) {
	t.Cleanup(func() {
		polls := 0
		Within(time.Minute).Until(t, "the second poll", func() bool {
			polls++
			return polls == 2
		})
	})
}

func TestOnlyFreePortsAreFound(t *testing.T) {
	for _, at := range append(OwnAddresses(t, 3), FreeAddress(t)) {
		l, err := net.Listen("tcp", at)
		if err != nil {
			t.Fatal(err)
		}
		defer l.Close()
		used := l.Addr().(*net.TCPAddr)
		if ports, err := tryPorts(used.IP.String(), used.Port-1, 2); err == nil {
			t.Errorf("got %v, although %s is in use", ports, at)
		}
	}
}
