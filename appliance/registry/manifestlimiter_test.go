package registry_test

import (
	"bytes"
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	ocispec "github.com/opencontainers/image-spec/specs-go/v1"
)

// TestLargeManifestsWaitForEachOther fills the room with two manifests that are not stored yet.
func TestLargeManifestsWaitForEachOther(t *testing.T) {
	w := newWorld(t)
	large := w.image("a", "x", func(m *ocispec.Manifest) {
		m.Annotations = map[string]string{"pad": strings.Repeat("A", 4<<20-1000)}
	})
	small := w.image("a", "x")
	arrived, store := make(chan struct{}, 3), make(chan struct{})
	w.log.hook = func(context.Context) {
		arrived <- struct{}{}
		<-store
	}
	var pushes sync.WaitGroup
	for _, tag := range []string{"one", "two"} {
		pushes.Go(func() { w.do("PUT", "/v2/a/manifests/"+tag, large, typed).want(201) })
	}
	<-arrived
	<-arrived
	ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
	defer cancel()
	r := httptest.NewRequestWithContext(ctx, "PUT", "/v2/a/manifests/three", bytes.NewReader(large))
	r.Header.Set(typed[0], typed[1])
	answer := httptest.NewRecorder()
	w.h.ServeHTTP(answer, r)
	if answer.Code != http.StatusTooManyRequests || answer.Header().Get("Retry-After") == "" {
		t.Errorf("a third is answered with %d %s", answer.Code, answer.Body)
	}
	pushes.Go(func() { w.do("PUT", "/v2/a/manifests/small", small, typed).want(201) })
	<-arrived
	close(store)
	pushes.Wait()
	w.do("PUT", "/v2/a/manifests/three", large, typed).want(201)
}
