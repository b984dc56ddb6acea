package remote_test

import (
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/remote"
)

func TestRangeReturnsOnlyThatPart(t *testing.T) {
	u, c := newUpstream(t, false), newClient(t)
	_, blob := u.push([]byte("content"))
	body, err := c.Range(t.Context(), u.repository(), remote.Range{Digest: blob, Size: 7, Offset: 3, Length: 3})
	if err != nil || readAll(t, body) != "ten" {
		t.Errorf("wrong bytes (%v)", err)
	}
}

func TestARegistryWithoutRangesKeepsToTheRate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		blob, link := strings.Repeat("x", 100_000), new(remote.Link)
		link.Limit(remote.Limits{Rate: 10_000})
		f := inTurn(says(http.StatusOK, blob))
		c, err := remote.New(remote.Config{
			Name: "test", Link: func(string) *remote.Link { return link },
			Transport: func(string, bool, bool) (http.RoundTripper, error) { return f, nil },
		})
		if err != nil {
			t.Fatal(err)
		}
		r, d := remote.Repository{Name: "r.test/team/app", Insecure: true}, digest.FromString(blob)
		if _, err := c.Range(t.Context(), r, remote.Range{Digest: d, Size: 100_000, Offset: 5, Length: 5}); err == nil {
			t.Error("the entire blob was taken for a range")
		}
		began := time.Now()
		body, _, err := c.Blob(t.Context(), r, d, 99_999, -1)
		if err != nil || readAll(t, body) != "x" || time.Since(began) < 9*time.Second {
			t.Errorf("skipped to the last byte in %v (%v)", time.Since(began), err)
		}
	})
}
