package kube_test

import (
	"net/http"
	"testing"

	"skerry.dev/skerry/kube"
)

func TestAProxysNotFoundIsNoDeletion(t *testing.T) {
	w := newWorld(t)
	w.mu.Lock()
	w.status = http.StatusNotFound
	w.mu.Unlock()

	services := kube.Resource{Version: "v1", Resource: "services"}
	deleted, err := w.Deleted(t.Context(), services, kube.Name{Namespace: "skerry", Name: "skerry"})
	if deleted || err == nil {
		t.Errorf("got %t, %v; want an error", deleted, err)
	}
}
