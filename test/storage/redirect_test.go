//go:build storage

package storage

import (
	"bytes"
	"net/http"
	"strings"
	"testing"

	"skerry.dev/skerry/blobstore/blobstoretest"
)

func TestPullsWorkIfTheStoreRejectsSignedURLs(t *testing.T) {
	onEach(t, func(t *testing.T, p *place) {
		p.proxy.do(answer(http.StatusForbidden, func(r *http.Request) bool {
			query := r.URL.Query()
			return query.Has("X-Amz-Signature") || query.Has("Signature") || query.Has("sig")
		}))
		c := start(t, p.ca, p.options())
		content := blobstoretest.Noise(small)
		if _, b := c.want(http.StatusOK, "GET", c.putBlob(content), nil); !bytes.Equal(b, content) {
			t.Errorf("GET: %d other bytes", len(b))
		}
		if out := c.command("status"); !strings.Contains(out, "NoRedirects") || !strings.Contains(out, "(403)") {
			t.Errorf("the status lacks the cause:\n%s", out)
		}
	})
}
