package api_test

import (
	"context"
	"encoding/json"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/api"
)

// applying accepts every object.
type applying struct{ api.Operator }

func (applying) ApplyObject(context.Context, api.ApplyRequest, string) (api.Applied, error) {
	return api.Applied{}, nil
}

// applyAs returns the answer for a request to apply an object. denied is the error of the login.
func applyAs(denied error, body string) *httptest.ResponseRecorder {
	h := api.Handler(api.Config{
		Operator: applying{}, Log: slog.New(slog.DiscardHandler), Audit: func(*http.Request, string, error) {},
		Admit: func(*http.Request) (string, error) { return "ann", denied },
	})
	w := httptest.NewRecorder()
	h.ServeHTTP(w, httptest.NewRequest(http.MethodPost, api.Prefix+"/objects/apply", strings.NewReader(body)))
	return w
}

func TestBodiesAreLimited(t *testing.T) {
	for body, want := range map[string]string{
		strings.Repeat(" ", 1<<20+1):        "limit of 1 MiB",
		strings.Repeat("[", 101):            "limit of 100 levels",
		"[" + strings.Repeat("1,", 200_001): "limit of 200000",
	} {
		if w := applyAs(nil, body); w.Code != http.StatusBadRequest || !strings.Contains(w.Body.String(), want) {
			t.Errorf("%.20q: %d %s, want %s", body, w.Code, w.Body, want)
		}
	}
}

// A body is accepted or refused as a bad request. Without the permission, the body does not matter.
func FuzzBody(f *testing.F) {
	for _, seed := range []string{`{"document": "a: b", "dryRun": true}`, `{"other": 1}`, "", "null", "]]", `"\`} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, body string) {
		w := applyAs(nil, body)
		if w.Code != http.StatusOK && w.Code != http.StatusBadRequest || !json.Valid(w.Body.Bytes()) {
			t.Errorf("%d %s", w.Code, w.Body)
		}
		if w := applyAs(api.ErrForbidden, body); w.Code != http.StatusForbidden {
			t.Errorf("without the permission: %d %s", w.Code, w.Body)
		}
	})
}
