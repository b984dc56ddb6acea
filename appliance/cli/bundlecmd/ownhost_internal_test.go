package bundlecmd

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"skerry.dev/skerry/appliance/api"
)

func TestOneRequestChecksAllHosts(t *testing.T) {
	var requests atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodPost {
			http.NotFound(w, r)
			return
		}

		var q api.ReadyRequest
		var answer api.Readiness
		_ = json.NewDecoder(r.Body).Decode(&q)
		for _, image := range q.Images {
			m := api.Missing{Kind: api.MissingImage, Name: image.Name}
			if !strings.HasPrefix(image.Name, "own.test:5000/") {
				m.Image = &image
			}
			answer.Missing = append(answer.Missing, m)
		}
		if !q.Locate {
			requests.Add(1)
		} else {
			answer.Places = map[string]string{q.Images[0].Name: "own.test-5000/web@sha256:0"}
		}
		_ = json.NewEncoder(w).Encode(answer)
	}))
	defer server.Close()

	var r api.Readiness
	for _, host := range []string{"a.test", "b.test", "own.test:5000"} {
		r.Missing = append(r.Missing, api.Missing{Kind: api.MissingImage, Name: host + "/web:1"})
	}
	err := explainMisplaced(t.Context(), &api.Client{HTTP: server.Client(), Base: server.URL}, &r)
	if err != nil || requests.Load() != 1 || !strings.Contains(fmt.Sprint(r.Notes), "skerry mv own.test-5000/web web") {
		t.Errorf("got %q and %v after %d requests", r.Notes, err, requests.Load())
	}
}
