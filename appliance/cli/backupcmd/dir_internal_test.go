package backupcmd

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/api"
)

func TestABackupFollowsARedirect(t *testing.T) {
	t.Parallel()
	echo := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.CopyN(w, r.Body, r.ContentLength)
	}))
	defer echo.Close()
	proxy := httptest.NewServer(http.RedirectHandler(echo.URL, http.StatusPermanentRedirect))
	defer proxy.Close()

	fetch := fetchFrom(&api.Client{HTTP: proxy.Client(), Base: proxy.URL})
	have := io.MultiReader(strings.NewReader("blobs")) // package http cannot rewind it
	var got strings.Builder
	if err := fetch(t.Context(), have, &got); err != nil {
		t.Fatal(err)
	}
	if got.String() != "blobs" {
		t.Errorf("the registry received %q, want blobs", got.String())
	}
}
