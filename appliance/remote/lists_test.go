package remote_test

import (
	"errors"
	"net/http"
	"strings"
	"testing"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/remote"
)

// inTurn returns a registry that gives these responses to the requests for its repository, and then repeats the last.
func inTurn(all ...answer) *fake {
	return &fake{first: func(r *http.Request) answer {
		if !strings.Contains(r.URL.Path, "/team/app/") {
			return nil
		}
		next := all[0]
		if len(all) > 1 {
			all = all[1:]
		}
		return next
	}}
}

const (
	bothLists = `{"schemaVersion":2,"manifests":[{"digest":"sha256:1"}],"tags":["a"]}`
	toNext    = `<?last=a>; rel="next"`
	isStale   = `299 - "other", 110 - "Response is Stale"`
)

func TestAFailedListIsNotAnEmptyOne(t *testing.T) {
	missing, page := says(http.StatusNotFound, ""), says(http.StatusOK, bothLists, "Link", toNext)
	for name, responses := range map[string][]answer{
		"busy":                 {says(http.StatusTooManyRequests, ""), missing},
		"rejected credentials": {says(http.StatusUnauthorized, "")},
		"second page missing":  {page, missing},
		"second page fails":    {page, says(http.StatusInternalServerError, ""), missing},
		"half a document":      {says(http.StatusOK, bothLists[:30]), missing},
		"another document":     {says(http.StatusOK, `{"message":"sign in"}`)},
		"a stale 404":          {says(http.StatusNotFound, "", "Warning", isStale)},
	} {
		withFake(t, "referrers, "+name, inTurn(responses...), func(t *testing.T, c *remote.Client, r remote.Repository) {
			if all, err := c.Referrers(t.Context(), r, digest.FromString("image")); err == nil || remote.Absent(err) {
				t.Errorf("got %v (%v)", all, err)
			}
		})
		withFake(t, "tags, "+name, inTurn(responses...), func(t *testing.T, c *remote.Client, r remote.Repository) {
			if all, err := c.Tags(t.Context(), r); err == nil || remote.Absent(err) {
				t.Errorf("got %v (%v)", all, err)
			}
		})
	}
	f := inTurn(says(http.StatusOK, bothLists), says(http.StatusInternalServerError, ""), missing)
	withFake(t, "500 of a known API", f, func(t *testing.T, c *remote.Client, r remote.Repository) {
		_, first := c.Referrers(t.Context(), r, digest.FromString("one"))
		_, second := c.Referrers(t.Context(), r, digest.FromString("two"))
		if first != nil || second == nil {
			t.Errorf("got %v, then %v", first, second)
		}
	})
}

func TestAStaleListComesWithAnError(t *testing.T) {
	f := inTurn(says(http.StatusOK, bothLists, "Link", toNext, "Warning", isStale), says(http.StatusOK, bothLists))
	withFake(t, "first page", f, func(t *testing.T, c *remote.Client, r remote.Repository) {
		if all, err := c.Tags(t.Context(), r); len(all) != 1 || !errors.Is(err, remote.ErrStale) {
			t.Errorf("got %v (%v)", all, err)
		}
	})
}
