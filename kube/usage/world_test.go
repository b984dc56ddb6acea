package usage_test

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"skerry.dev/skerry/kube"
	"skerry.dev/skerry/kube/usage"
	"skerry.dev/skerry/test/await"
)

// A world is a Watch of a cluster whose API server is the test's. test/kube has the real one.
type world struct {
	*usage.Watch
	t       testing.TB
	cluster *kube.Cluster

	mu      sync.Mutex // guards what follows
	groups  []string
	objects map[string][]any // by path; of others there are none
	status  map[string]int   // of answers, by path; "" is for all
	events  map[string]chan any
}

// newWorld has the groups of every cluster, and others.
func newWorld(t testing.TB, others ...string) *world {
	t.Helper()
	w := &world{
		t: t, groups: append([]string{"apps", "batch"}, others...), objects: map[string][]any{}, status: map[string]int{},
		events: map[string]chan any{},
	}
	api := httptest.NewServer(http.HandlerFunc(w.serve))
	t.Cleanup(api.Close)
	file := filepath.Join(t.TempDir(), "kubeconfig")
	text := fmt.Sprintf(`{"apiVersion": "v1", "kind": "Config", "current-context": "a",
		"contexts": [{"name": "a", "context": {"cluster": "a", "user": "a"}}], "users": [{"name": "a", "user": {}}],
		"clusters": [{"name": "a", "cluster": {"server": %q}}]}`, api.URL)
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	var err error
	if w.cluster, err = kube.Find(kube.Config{Kubeconfig: file}); err != nil {
		t.Fatal(err)
	}
	w.Watch = usage.NewWatch(w.cluster)
	w.run(w.cluster.Run)
	return w
}

// run runs something until the test ends, or until end is called.
func (w *world) run(f func(context.Context) error) (end func()) {
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- f(ctx) }()
	end = sync.OnceFunc(func() {
		cancel()
		if err := <-done; err != nil {
			w.t.Errorf("run: %v", err)
		}
	})
	w.t.Cleanup(end)
	return end
}

// change changes the world while nobody looks.
func (w *world) change(f func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	f()
}

// until waits until the images are as is wants them.
func (w *world) until(what string, is func(usage.Images, error) bool) usage.Images {
	w.t.Helper()
	var all usage.Images
	var err error
	last := func() string { return fmt.Sprintf("%q, %v", slices.Sorted(slices.Values(all.Names())), err) }
	await.Within(20*time.Second).Every(10*time.Millisecond).Showing(last).Until(w.t, what, func() bool {
		all, _, err = w.Images(time.Now())
		return is(all, err)
	})
	return all
}

func known(_ usage.Images, err error) bool { return err == nil }

func (w *world) serve(rw http.ResponseWriter, r *http.Request) {
	w.mu.Lock()
	status := max(w.status[""], w.status[r.URL.Path])
	w.mu.Unlock()
	rw.Header().Set("Content-Type", "application/json")
	switch {
	case status != 0:
		rw.WriteHeader(status)
		_ = json.NewEncoder(rw).Encode(metav1.Status{
			Kind: "Status", APIVersion: "v1", Status: metav1.StatusFailure,
			Reason: map[int]metav1.StatusReason{
				403: metav1.StatusReasonForbidden, 404: metav1.StatusReasonNotFound, 503: metav1.StatusReasonServiceUnavailable,
			}[status], Message: "no", Code: int32(status),
		})
	case r.URL.Query().Get("watch") != "":
		w.watch(rw, r)
	default:
		_ = json.NewEncoder(rw).Encode(w.answer(r))
	}
}

// watch tells what the test puts into the channel of a path.
func (w *world) watch(rw http.ResponseWriter, r *http.Request) {
	w.mu.Lock()
	events := w.events[r.URL.Path]
	w.mu.Unlock()
	rw.WriteHeader(http.StatusOK)
	for {
		_ = http.NewResponseController(rw).Flush()
		select {
		case <-r.Context().Done():
			return
		case e := <-events:
			_ = json.NewEncoder(rw).Encode(e)
		}
	}
}

func (w *world) answer(r *http.Request) any {
	w.mu.Lock()
	defer w.mu.Unlock()
	path := r.URL.Path
	switch {
	case strings.HasSuffix(path, "/selfsubjectaccessreviews"):
		return map[string]any{
			"kind": "SelfSubjectAccessReview", "apiVersion": "authorization.k8s.io/v1",
			"status": map[string]any{"allowed": true},
		}
	case path == "/apis":
		var all metav1.APIGroupList
		for _, g := range w.groups {
			all.Groups = append(all.Groups, metav1.APIGroup{Name: g})
		}
		return all
	case path == "/version":
		return map[string]string{"gitVersion": "v1.2.3"}
	}
	// A page of a list: limit objects from continue on.
	all, meta := w.objects[path], map[string]any{"resourceVersion": "7"}
	from, _ := strconv.Atoi(r.URL.Query().Get("continue"))
	limit, _ := strconv.Atoi(r.URL.Query().Get("limit"))
	all = all[from:]
	if limit > 0 && len(all) > limit {
		all, meta["continue"] = all[:limit], strconv.Itoa(from+limit)
	}
	return map[string]any{"kind": "List", "apiVersion": "v1", "metadata": meta, "items": append([]any{}, all...)}
}

// pod is one that runs an image.
func pod(name, image string, change ...func(status map[string]any)) map[string]any {
	status := map[string]any{"phase": "Running"}
	for _, c := range change {
		c(status)
	}
	return map[string]any{
		"kind": "Pod", "apiVersion": "v1",
		"metadata": map[string]any{
			"name": name, "namespace": "team", "resourceVersion": "5",
			"creationTimestamp": time.Now().Add(-time.Hour).UTC().Format(time.RFC3339),
		},
		"spec":   map[string]any{"containers": []any{map[string]any{"name": "a", "image": image}}},
		"status": status,
	}
}
