package bundle_test

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"skerry.dev/skerry/appliance/airgap/bundle"
	"skerry.dev/skerry/appliance/remote"
)

// createWithGuess bundles r.test/a:1 and a guess in fake time. It returns what has become of the guess.
func createWithGuess(t *testing.T, line http.RoundTripper, guess bundle.Guess, m *bundle.Mirrors) (outcome string) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		client, err := remote.New(remote.Config{
			Name: "test", Transport: func(string, bool, bool) (http.RoundTripper, error) { return line, nil },
		})
		if err != nil {
			t.Fatal(err)
		}

		var notes []string
		c := bundle.Creator{
			From:  bundle.Registries{Client: client, Mirrors: m},
			Noted: func(all []string) { notes = all },
			Named: func(context.Context) (bundle.ImageList, error) {
				return bundle.ImageList{Images: []string{"r.test/a:1"}, Guesses: []bundle.Guess{guess}}, nil
			},
		}
		q := request()
		q.File = "manifests"

		ctx, cancel := context.WithTimeout(t.Context(), 6*time.Minute)
		defer cancel()
		switch x, err := c.Create(ctx, t.TempDir(), q); {
		case err == nil && len(x.Repositories) == 2 && len(notes) == 0:
			outcome = "taken"
		case err == nil && len(x.Repositories) == 1 && len(notes) == 1:
			outcome = "note"
		case errors.As(err, new(*bundle.LackingError)) && len(x.Repositories) == 1 && len(notes) == 0:
			outcome = "lacking"
		default:
			t.Errorf("%d repositories, the notes %q and the error %v", len(x.Repositories), notes, err)
		}
	})
	return outcome
}

func TestTheRegistryDecidesWhetherAGuessIsAnImage(t *testing.T) {
	near := newSite(t)
	near.push("a", "1", 1, nil, 100)
	near.push("b", "1", 2, nil, 100)
	const otherHost, sameHost = "g.test", "r.test"

	for _, c := range []struct {
		host    string
		failure int
		want    string
	}{
		{otherHost, 0, "taken"},
		{otherHost, http.StatusUnauthorized, "note"},
		{otherHost, http.StatusForbidden, "note"},
		{otherHost, http.StatusNotFound, "note"},
		{otherHost, refused, "note"},
		{otherHost, reset, "note"},
		{otherHost, http.StatusTooManyRequests, "lacking"},
		{otherHost, http.StatusInternalServerError, "lacking"},
		{otherHost, http.StatusNotImplemented, "lacking"},
		{otherHost, http.StatusServiceUnavailable, "lacking"},
		{sameHost, http.StatusUnauthorized, "note"},
		{sameHost, http.StatusForbidden, "note"},
		{sameHost, http.StatusNotFound, "note"},
		{sameHost, reset, "lacking"},
		{sameHost, http.StatusTooManyRequests, "lacking"},
		{sameHost, http.StatusBadGateway, "lacking"},
	} {
		line := flaky{near, func(r *http.Request) int {
			if r.URL.Host == otherHost || strings.HasPrefix(r.URL.Path, "/v2/b/") {
				return c.failure
			}
			return 0
		}}
		if got := createWithGuess(t, line, bundle.Guess{Image: c.host + "/b:1"}, nil); got != c.want {
			t.Errorf("failure %d at %s: got %q, want %q", c.failure, c.host, got, c.want)
		}
	}
}

func TestAGuessForOtherPlatformsIsANote(t *testing.T) {
	near := newSite(t)
	near.push("a", "1", 1, nil, 100)
	line := flaky{near, func(*http.Request) int { return 0 }}

	guess := bundle.Guess{Image: "g.test/a:1", Platforms: []bundle.Platform{{OS: "linux", Architecture: "arm64"}}}
	if got := createWithGuess(t, line, guess, nil); got != "note" {
		t.Errorf("got %q, want a note", got)
	}
}

func TestAMirrorDoesNotHideTheFailingOriginOfAGuess(t *testing.T) {
	near := newSite(t)
	near.push("a", "1", 1, nil, 100)
	var mirrors bundle.Mirrors
	mirrors.Add(bundle.Mirror{Source: "g.test", Location: "m.test"})

	for _, ofMirror := range []int{http.StatusNotFound, http.StatusForbidden, refused} {
		failures := map[string]int{"m.test": ofMirror, "g.test": http.StatusServiceUnavailable}
		line := flaky{near, func(r *http.Request) int { return failures[r.URL.Host] }}
		if got := createWithGuess(t, line, bundle.Guess{Image: "g.test/a:1"}, &mirrors); got != "lacking" {
			t.Errorf("failure %d at the mirror: got %q, want a lacking image", ofMirror, got)
		}
	}
}

// longPauses is a line whose failures demand a pause of 50 minutes.
type longPauses struct{ flaky }

func (l longPauses) RoundTrip(r *http.Request) (*http.Response, error) {
	response, err := l.flaky.RoundTrip(r)
	if err == nil && response.StatusCode >= http.StatusTooManyRequests {
		response.Header.Set("Retry-After", "3000")
	}
	return response, err
}

func TestTheLayersOfAGuessCostNoRequiredImage(t *testing.T) {
	near := newSite(t)
	near.push("a", "1", 1, nil, slices.Repeat([]int{100}, 12)...)
	near.push("b", "1", 2, nil, slices.Repeat([]int{100}, 40)...)

	for _, failure := range []int{
		http.StatusUnauthorized, http.StatusForbidden, http.StatusTooManyRequests, http.StatusBadGateway, refused,
	} {
		var hasFailed atomic.Bool
		line := flaky{near, func(r *http.Request) int {
			switch {
			case strings.HasPrefix(r.URL.Path, "/v2/b/blobs/"):
				return failure
			case strings.HasPrefix(r.URL.Path, "/v2/a/blobs/") && !hasFailed.Swap(true):
				return reset // the next attempt would meet the pause
			}
			return 0
		}}
		for _, line := range []http.RoundTripper{longPauses{line}, line} {
			if got := createWithGuess(t, line, bundle.Guess{Image: "r.test/b:1"}, nil); got != "lacking" {
				t.Errorf("failure %d on %T: got %q, want a lacking image", failure, line, got)
			}
		}
	}
}

func TestTheLoginForAGuessPausesNoRequiredImage(t *testing.T) {
	near := newSite(t)
	near.push("a", "1", 1, nil, 100)

	for _, failure := range []int{http.StatusTooManyRequests, http.StatusServiceUnavailable, refused} {
		var hasRead atomic.Bool
		line := flaky{near, func(r *http.Request) int {
			if strings.HasPrefix(r.URL.Path, "/v2/a/") {
				hasRead.Store(true)
			} else if hasRead.Load() {
				return failure
			}
			return 0
		}}
		if got := createWithGuess(t, longPauses{line}, bundle.Guess{Image: "r.test/b:1"}, nil); got != "lacking" {
			t.Errorf("failure %d: got %q, want a lacking image", failure, got)
		}
	}
}
