package api_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/blobstore"
)

// diskless fails as a node does whose disk is not mounted.
type diskless struct{ api.Operator }

func (diskless) ApplyObject(context.Context, api.ApplyRequest, string) (api.Applied, error) {
	return api.Applied{}, fmt.Errorf("%w: %w", blobstore.ErrDisk, blobstore.ErrUnavailable)
}

func TestMissingDiskIsUnavailableAndKeepsItsMessage(t *testing.T) {
	h := api.Handler(api.Config{
		Operator: diskless{}, Log: slog.New(slog.DiscardHandler), Audit: func(*http.Request, string, error) {},
		Admit:      func(*http.Request) (string, error) { return "ann", nil },
		Changeable: func() error { return errors.New("no leader") },
	})
	w := httptest.NewRecorder()
	h.ServeHTTP(w, httptest.NewRequest(http.MethodPost, api.Prefix+"/objects/apply", strings.NewReader("{}")))
	if w.Code != http.StatusServiceUnavailable || !strings.Contains(w.Body.String(), blobstore.ErrDisk.Error()) {
		t.Errorf("%d %s, want 503 with the error of the disk", w.Code, w.Body)
	}
}

func TestADecodedSlashIsNoMissingToken(t *testing.T) {
	w := httptest.NewRecorder()
	r := httptest.NewRequestWithContext(t.Context(), http.MethodDelete, api.Prefix+"/tokens/admin/x", nil)
	api.Handler(api.Config{Log: slog.New(slog.DiscardHandler)}).ServeHTTP(w, r)
	if w.Code == http.StatusNotFound || !strings.Contains(w.Body.String(), "proxy") {
		t.Errorf("%d: %s", w.Code, w.Body)
	}
}
