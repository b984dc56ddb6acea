package remote_test

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/oci/graph"
	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/appliance/remote/source"
)

// sourceOf returns a source that tries the repositories in turn, and retries short failures.
func sourceOf(c *remote.Client, all ...remote.Repository) *source.Registry {
	return &source.Registry{Client: c, Ask: func(ctx context.Context, f func(remote.Repository) error) (first error) {
		for _, r := range all {
			var retry remote.Retry
			err := f(r)
			for retry.Resume(ctx, 0, err) {
				err = f(r)
			}
			if err == nil {
				return nil
			}
			first = cmp.Or(first, err)
		}
		return first
	}}
}

func TestUnlistedReferrersAreAGap(t *testing.T) {
	list, failure := says(http.StatusOK, bothLists), says(http.StatusInternalServerError, "")
	forbidden := says(http.StatusForbidden, "")
	for name, test := range map[string]struct {
		responses []answer
		found     int
		gaps      [2]bool
	}{
		"always 500":       {[]answer{failure}, 0, [2]bool{}},
		"one 500":          {[]answer{failure, list}, 2, [2]bool{}},
		"always 403":       {[]answer{forbidden}, 0, [2]bool{}},
		"403 after a list": {[]answer{list, forbidden}, 1, [2]bool{false, true}},
		"404 after a list": {[]answer{list, says(http.StatusNotFound, "")}, 1, [2]bool{}},
	} {
		registry := inTurn(test.responses...)
		next := registry.first
		registry.first = func(r *http.Request) answer {
			if r.Method == http.MethodHead {
				return says(http.StatusNotFound, "")
			}
			return next(r)
		}
		withFake(t, name, registry, func(t *testing.T, c *remote.Client, r remote.Repository) {
			s := sourceOf(c, r)
			found := 0
			for i, subject := range []string{"one", "two"} {
				began := time.Now()
				all, err := s.Referrers(t.Context(), digest.FromString(subject))
				found += len(all)
				if gap := test.gaps[i]; (err != nil) != gap || graph.Incomplete(err) != gap || remote.Absent(err) {
					t.Errorf("list %s: got %v, want a gap: %v", subject, err, gap)
				}
				if i > 0 && time.Since(began) > 0 {
					t.Error("the second list was retried too")
				}
			}
			if found != test.found {
				t.Errorf("%d referrers, want %d", found, test.found)
			}
		})
	}
}

func TestAMirrorWithoutTheImageHidesNoReferrers(t *testing.T) {
	f := &fake{first: func(r *http.Request) answer {
		switch {
		case strings.Contains(r.URL.Path, "/empty/"):
			return says(http.StatusNotFound, "")
		case strings.Contains(r.URL.Path, "/referrers/"):
			return says(http.StatusOK, bothLists)
		}
		return nil
	}}
	withFake(t, "404", f, func(t *testing.T, c *remote.Client, r remote.Repository) {
		mirror := r
		mirror.Name += "/empty"
		s := sourceOf(c, mirror, r)
		for range 2 {
			if all, err := s.Referrers(t.Context(), digest.FromString("image")); err != nil || len(all) != 1 {
				t.Errorf("got %v (%v)", all, err)
			}
		}
	})
}

func TestAListedAttachmentTagThatIsLostIsAGap(t *testing.T) {
	tag := string(graph.FallbackTag(digest.FromString("image")))
	f := inTurn(says(http.StatusOK, `{"tags":["`+tag+`.sbom","`+tag+`"]}`), says(http.StatusNotFound, ""))
	withFake(t, "404", f, func(t *testing.T, c *remote.Client, r remote.Repository) {
		s := sourceOf(c, r)
		if _, err := s.Resolve(t.Context(), tag+".sbom"); !graph.Incomplete(err) {
			t.Errorf("the listed tag: %v", err)
		}
		for _, other := range []string{tag + ".sig", tag} {
			if _, err := s.Resolve(t.Context(), other); !errors.Is(err, graph.ErrAbsent) {
				t.Errorf("%s: %v", other, err)
			}
		}
	})
}

func TestARegistryThatFailsEverythingMayHaveReferrers(t *testing.T) {
	down := inTurn(says(http.StatusInternalServerError, ""))
	withFake(t, "500", down, func(t *testing.T, c *remote.Client, r remote.Repository) {
		if _, err := sourceOf(c, r).Referrers(t.Context(), digest.FromString("")); !remote.Temporary(err) {
			t.Errorf("got %v, want the failure", err)
		}
	})
}
