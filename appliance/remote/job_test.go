package remote_test

import (
	"context"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/sync/errgroup"

	"skerry.dev/skerry/appliance/oci/ocitest"
	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/appliance/wait"
)

const distantApp = "r.test/team/app"

func clientOf(t *testing.T, over http.RoundTripper) *remote.Client {
	t.Helper()
	return newClientOver(t, func(string, bool, bool) (http.RoundTripper, error) { return over, nil })
}

// Three jobs ask a registry that admits a random number of requests at once.
func TestJobsShareTheSlotsOfARegistry(t *testing.T) {
	for seed := range uint64(40) {
		synctest.Test(t, func(t *testing.T) {
			random := rand.New(rand.NewPCG(seed, 0))
			origin := &ocitest.Origin{Limit: 1 + random.IntN(12)}
			origin.Delay = func() time.Duration { return time.Duration(1+random.IntN(300)) * time.Millisecond }
			origin.Add("team/app", "1", ocitest.NewImage("app"))
			c := clientOf(t, origin)
			var requests errgroup.Group
			for range 3 {
				ctx := remote.Job{}.Begin(t.Context())
				for range 20 {
					requests.Go(func() error {
						return insist(ctx, c, remote.Repository{Name: distantApp}, "1")
					})
				}
			}
			err := requests.Wait()
			got := origin.Counts()
			fills := got.Peak >= min(origin.Limit, remote.RequestsMax)
			if err != nil || !fills || got.Peak > remote.RequestsMax+2 || got.Throttled > 20 {
				t.Errorf("seed %d, limit %d: %+v, %v", seed, origin.Limit, got, err)
			}
			if got.Throttled == 0 && got.Logins != 1 {
				t.Errorf("seed %d: %d logins", seed, got.Logins)
			}
		})
	}
}

// occupy begins ten endless downloads of a job, and returns how many have got a slot.
func occupy(ctx context.Context, c *remote.Client) int64 {
	ctx = remote.Job{}.Begin(ctx)
	var running atomic.Int64
	for range 10 {
		go func() {
			_ = c.WithDownloadSlot(ctx, distantApp, func(ctx context.Context) error { // ends with the test
				running.Add(1)
				return wait.Closed(ctx, nil)
			})
		}()
	}
	synctest.Wait()
	return running.Load()
}

func TestEachJobGetsASlotAndAPullNeedsNone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		origin := new(ocitest.Origin)
		origin.Add("team/app", "1", ocitest.NewImage("app"))
		c, ctx := clientOf(t, origin), t.Context()
		mirror := remote.Job{}
		got := []int64{occupy(ctx, c), occupy(ctx, c), occupy(ctx, c)}
		if !slices.Equal(got, []int64{6, 2, 1}) {
			t.Errorf("two mirrors and an import have %v slots", got)
		}
		if _, err := c.Current(ctx, remote.Repository{Name: distantApp}, "1"); err != nil {
			t.Errorf("a pull: %v", err)
		}
		if _, err := c.Current(mirror.Begin(ctx), remote.Repository{Name: "other.test/team/app"}, "1"); err != nil {
			t.Errorf("a job of another registry: %v", err)
		}
	})
}

func TestAllRequestsOfJobsPauseAfterA429AndFewerResume(t *testing.T) {
	busy := &fake{first: func(r *http.Request) answer {
		wait.For(r.Context(), time.Second)
		if strings.HasSuffix(r.URL.Path, "/busy") {
			return says(http.StatusTooManyRequests, "", "Retry-After", "20")
		}
		return nil
	}}
	withFake(t, "always", busy, func(t *testing.T, c *remote.Client, r remote.Repository) {
		ctx := remote.Job{}.Begin(t.Context())
		var requests errgroup.Group
		for range remote.RequestsMax {
			requests.Go(func() error {
				_, _, err := c.Tagged(ctx, r, "busy")
				return err
			})
		}
		wait.For(ctx, 5*time.Second)
		began := time.Now()
		if _, err := c.Current(ctx, r, "1"); err != nil || time.Since(began) < 15*time.Second {
			t.Errorf("another kind of request took %v: %v", time.Since(began), err)
		}
		if err := requests.Wait(); !remote.Temporary(err) || time.Since(began) > 2*time.Minute {
			t.Errorf("after %v: %v, want the 429", time.Since(began), err)
		}
	})
}

// A trickle delivers step bytes every ten seconds.
type trickle struct {
	request *http.Request
	from    io.Reader
	step    int
}

func (b trickle) Read(p []byte) (int, error) {
	n, err := b.from.Read(p[:min(len(p), b.step)])
	if !wait.For(b.request.Context(), 10*time.Second*time.Duration(n)/time.Duration(b.step)) {
		return 0, b.request.Context().Err()
	}
	return n, err
}

func TestALargeManifestCrossesAThinLine(t *testing.T) {
	for step, arrives := range map[int]bool{10_000: true, 100: false} {
		thin := &fake{first: func(r *http.Request) answer {
			if !strings.Contains(r.URL.Path, "/manifests/") {
				return nil
			}
			return func(r *http.Request) (*http.Response, error) {
				padded := `{"schemaVersion": 2}` + strings.Repeat(" ", 1<<20)
				body := io.NopCloser(trickle{r, strings.NewReader(padded), step})
				return &http.Response{StatusCode: http.StatusOK, Header: http.Header{}, Request: r, Body: body}, nil
			}
		}}
		withFake(t, strconv.Itoa(step), thin, func(t *testing.T, c *remote.Client, r remote.Repository) {
			if _, _, err := c.Tagged(t.Context(), r, "1"); (err == nil) != arrives {
				t.Errorf("got %v", err)
			}
		})
	}
}

func TestOnlyBlobsAvoidHTTP2(t *testing.T) {
	s := httptest.NewUnstartedServer(http.NotFoundHandler())
	s.EnableHTTP2 = true
	s.StartTLS()
	defer s.Close()
	template, _ := s.Client().Transport.(*http.Transport)
	client := http.Client{Transport: remote.NewNetwork().Over(template, "")}
	for kind, want := range map[string]int{"manifests": 2, "blobs": 1} {
		response, err := client.Get(s.URL + "/v2/app/" + kind + "/1")
		if err != nil {
			t.Fatal(err)
		}
		if _ = response.Body.Close(); response.ProtoMajor != want {
			t.Errorf("%s came with %s", kind, response.Proto)
		}
	}
}
