package remote_test

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/appliance/wait"
)

var refuses = fails(&net.OpError{Op: "dial", Err: syscall.ECONNREFUSED})

// failingAt returns a registry that gives an answer for all paths with a part, while bad is true.
func failingAt(part string, a answer, bad *atomic.Bool) *fake {
	return &fake{first: func(r *http.Request) answer {
		if bad.Load() && strings.Contains(r.URL.Path, part) {
			return a
		}
		return nil
	}}
}

func TestHowLongAFailureIsRepeated(t *testing.T) {
	for name, c := range map[string]struct {
		part        string
		answer      answer
		first       bool // no request has succeeded before
		least, most int  // seconds, for a job
	}{
		"never responded":  {"", refuses, true, 0, 5},
		"down all along":   {"", says(503, ""), true, 5, 20},
		"line lost":        {"", refuses, false, 110, 125},
		"registry lost":    {"", says(503, ""), false, 110, 160},
		"one object":       {"bad", says(502, ""), false, 120, 125},
		"one busy object":  {"bad", says(503, ""), false, 120, 145},
		"damaged object":   {"bad", says(500, ""), false, 5, 15},
		"always cut":       {"bad", breaksOff, false, 120, 125},
		"quota":            {"bad", says(429, "", "Retry-After", "21600"), false, 0, 0},
		"unstated quota":   {"bad", says(429, ""), false, 120, 155},
		"demanded pauses":  {"bad", says(429, "", "Retry-After", "300"), false, 1800, 1800},
		"waiting for scan": {"bad", says(503, "", "Skerry-Verdict", "pending", "Retry-After", "5"), false, 30, 30},
	} {
		for _, job := range []bool{true, false} {
			var bad atomic.Bool
			f := failingAt(c.part, c.answer, &bad)
			withFake(t, fmt.Sprint(name, " ", job), f, func(t *testing.T, client *remote.Client, r remote.Repository) {
				ctx, least, most := t.Context(), 0, 5
				if job {
					ctx, least, most = remote.Job{}.Begin(ctx), c.least, c.most
				}
				if !c.first && insist(ctx, client, r, "good") != nil {
					t.Fatal("the registry does not respond")
				}
				bad.Store(true)
				began := time.Now()
				err := insist(ctx, client, r, "bad")
				if took := int(time.Since(began).Seconds()); err == nil || took < least || took > most {
					t.Errorf("%v after %d s, want an error after %d to %d s", err, took, least, most)
				}
			})
		}
	}
}

func TestAJobSaysWhyItWaitsAndNoticesTheEndOfAnOutageSoon(t *testing.T) {
	for down := time.Second; down < 110*time.Second; down += 7 * time.Second {
		var bad atomic.Bool
		withFake(t, down.String(), failingAt("", refuses, &bad), func(t *testing.T, c *remote.Client, r remote.Repository) {
			var why error
			ctx := remote.Job{Waits: func(err error, _ time.Duration) { why = err }}.Begin(t.Context())
			_ = insist(ctx, c, r, "1") // otherwise the next request fails
			bad.Store(true)
			began := time.Now()
			time.AfterFunc(down, func() { bad.Store(false) })
			if err := insist(ctx, c, r, "1"); err != nil || why == nil || time.Since(began) > down+10*time.Second {
				t.Errorf("%v after %v; it has waited because of %v", err, time.Since(began), why)
			}
		})
	}
}

// A timed body delivers size bytes after each of its pauses.
type timed struct {
	request *http.Request
	size    int
	pauses  []time.Duration
}

func (b *timed) Read(p []byte) (int, error) {
	if len(b.pauses) == 0 {
		return 0, io.EOF
	}
	if !wait.For(b.request.Context(), b.pauses[0]) {
		return 0, b.request.Context().Err()
	}
	b.pauses = b.pauses[1:]
	return min(len(p), b.size), nil
}

func TestABlobEndsOnlyBySilenceOrDripping(t *testing.T) {
	var slow []time.Duration
	for range 100 {
		slow = append(slow, 40*time.Second)
	}
	for name, c := range map[string]struct {
		body timed
		says string
	}{
		"late first byte": {timed{size: 1, pauses: []time.Duration{9 * time.Minute, time.Second}}, "<nil>"},
		"1 kbit/s":        {timed{size: 5000, pauses: slow}, "<nil>"},
		"silence":         {timed{size: 1, pauses: []time.Duration{0, time.Minute}}, "stalled"},
		"drops":           {timed{size: 10, pauses: slow}, "too slow"},
	} {
		var always atomic.Bool
		always.Store(true)
		sends := func(r *http.Request) (*http.Response, error) {
			c.body.request = r
			return &http.Response{StatusCode: http.StatusOK, Request: r, Body: io.NopCloser(&c.body)}, nil
		}
		withFake(t, name, failingAt("/blobs/", sends, &always), func(t *testing.T, cl *remote.Client, r remote.Repository) {
			body, _, err := cl.Blob(t.Context(), r, digest.FromString(""), 0, -1)
			if err != nil {
				t.Fatal(err)
			}
			defer body.Close()
			n, err := io.Copy(io.Discard, body)
			resumes := new(remote.Retry).Resume(t.Context(), n, err)
			if !strings.Contains(fmt.Sprint(err), c.says) || resumes != (name == "silence") {
				t.Errorf("%v; resumes: %v", err, resumes)
			}
		})
	}
}

func TestASilentBlobWaitsLongerWhileOthersMove(t *testing.T) {
	steady := slices.Repeat([]time.Duration{5 * time.Second}, 40)
	for name, c := range map[string]struct {
		other []time.Duration
		want  time.Duration
	}{
		"a full line": {steady, 2 * time.Minute},
		"an outage":   {append([]time.Duration{time.Second, 40 * time.Second}, steady...), 45 * time.Second},
	} {
		pauses := [][]time.Duration{c.other, {0, time.Hour}}
		sends := func(r *http.Request) (*http.Response, error) {
			body := &timed{r, 5000, pauses[0]}
			pauses = pauses[1:]
			return &http.Response{StatusCode: http.StatusOK, Request: r, Body: io.NopCloser(body)}, nil
		}
		var always atomic.Bool
		always.Store(true)
		withFake(t, name, failingAt("/blobs/", sends, &always), func(t *testing.T, cl *remote.Client, r remote.Repository) {
			other, _, _ := cl.Blob(t.Context(), r, digest.FromString("other"), 0, -1)
			silent, _, _ := cl.Blob(t.Context(), r, digest.FromString("silent"), 0, -1)
			go func() { _, _ = io.Copy(io.Discard, other) }() // ends with the test
			began := time.Now()
			if _, err := io.Copy(io.Discard, silent); err == nil || time.Since(began) != c.want {
				t.Errorf("%v after %v, want an error after %v", err, time.Since(began), c.want)
			}
		})
	}
}

func TestWhichResponsesTakeTheSlotsOfBlobs(t *testing.T) {
	busy, elsewhere := says(429, ""), says(303, "", "Location", "https://other.test/page")
	for name, c := range map[string]struct {
		part    string
		answer  answer
		reduces bool
	}{
		"429 for a blob":          {"/blobs/", busy, true},
		"503 for a blob":          {"/blobs/", says(503, ""), true},
		"429 of a blob's storage": {"/blobs/", elsewhere, true},
		"verdict":                 {"/blobs/", says(503, "", "Skerry-Verdict", "pending"), false},
		"429 for a manifest":      {"/manifests/2", busy, false},
		"429 of a web page":       {"/referrers/", elsewhere, false},
	} {
		f := &fake{first: func(r *http.Request) answer {
			switch {
			case r.URL.Host == "other.test":
				return says(429, "", "Retry-After", "60")
			case strings.Contains(r.URL.Path, c.part):
				return c.answer
			}
			return nil
		}}
		withFake(t, name, f, func(t *testing.T, client *remote.Client, r remote.Repository) {
			ctx, began := remote.Job{}.Begin(t.Context()), time.Now()
			askForAll(ctx, client, r)
			if time.Since(began) > 10*time.Second {
				t.Errorf("the job has paused for %v", time.Since(began))
			}
			wait.For(ctx, 61*time.Second)
			if got := freeDownloads(ctx, client); (got < 6) != c.reduces {
				t.Errorf("%d downloads run", got)
			}
			for range remote.RequestsMax {
				wait.For(ctx, 2*time.Second)
				_ = client.WithSlot(ctx, r.Name, func(context.Context) error { return nil })
			}
			if got := freeDownloads(ctx, client); got != 6 {
				t.Errorf("after successes, %d downloads run", got)
			}
		})
	}
}

// askForAll sends one request of each kind, and ignores the results.
func askForAll(ctx context.Context, c *remote.Client, r remote.Repository) {
	_, _ = c.ListReferrers(ctx, r, digest.FromString(""))
	_, _, _ = c.Tagged(ctx, r, "1")
	_, _, _ = c.Tagged(ctx, r, "2")
	_ = c.WithSlot(ctx, r.Name, func(ctx context.Context) error {
		_, _, err := c.Blob(ctx, r, digest.FromString(""), 0, -1)
		return err
	})
}

func freeDownloads(ctx context.Context, c *remote.Client) int64 {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	return occupy(ctx, c)
}

func TestAFailedJobStartsAgainSoonWhileBytesArrive(t *testing.T) {
	var bad atomic.Bool
	withFake(t, "outages", failingAt("", refuses, &bad), func(t *testing.T, c *remote.Client, r remote.Repository) {
		var restart remote.Restart
		for run, want := range []time.Duration{30, 60, 120, 240, 300, 300, 30, 60} {
			bad.Store(run%6 != 0)
			if body, _, err := c.Blob(t.Context(), r, digest.FromString(""), 0, -1); err == nil {
				_, _ = io.Copy(io.Discard, body)
			}
			bad.Store(true)
			got := restart.After(insist(t.Context(), c, r, "1"), 5*time.Minute)
			if got != want*time.Second {
				t.Errorf("run %d: pause of %v, want %d s", run, got, want)
			}
			wait.For(t.Context(), got)
		}
		if got := restart.After(remote.ErrBlocked, time.Hour); got != time.Hour {
			t.Errorf("pause of %v after a lasting failure", got)
		}
	})
}

func TestAnUploadThatAlwaysFailsAtItsEndIsGivenUp(t *testing.T) {
	var always atomic.Bool
	always.Store(true)
	takesAll := func(r *http.Request) (*http.Response, error) {
		_, _ = io.Copy(io.Discard, r.Body)
		return says(http.StatusBadGateway, "")(r)
	}
	f := failingAt("/uploads/", takesAll, &always)
	withFake(t, "502", f, func(t *testing.T, c *remote.Client, r remote.Repository) {
		pusher, retry := c.Pusher(false), remote.Retry{Command: true}
		for range 20 {
			q, _ := http.NewRequestWithContext(t.Context(), http.MethodPut, "http://r.test/v2/team/app/blobs/uploads/1", nil)
			q.Body, q.ContentLength = io.NopCloser(&timed{q, 1, []time.Duration{time.Minute, time.Minute}}), 2
			if _, err := pusher.Do(r, q); !retry.Resume(t.Context(), 0, err) {
				return
			}
		}
		t.Error("the upload is repeated for ever")
	})
}
