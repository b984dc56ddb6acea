package node_test

import (
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"skerry.dev/skerry/test/faketime"
	"skerry.dev/skerry/test/refused"
)

// kubeconfig names an API server.
func kubeconfig(t *testing.T, server string) (file string) {
	t.Helper()
	file = filepath.Join(t.TempDir(), "kubeconfig")
	if err := os.WriteFile(file, []byte(`{"apiVersion": "v1", "kind": "Config", "current-context": "a",
		"contexts": [{"name": "a", "context": {"cluster": "a"}}],
		"clusters": [{"name": "a", "cluster": {"server": "`+server+`"}}]}`), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

// unreachableURL returns the URL of an API server that does not answer.
func unreachableURL(t *testing.T) string { return "http://" + refused.Address(t) }

// fakeKubernetes is the API server of a Kubernetes cluster with one pod, which runs an image of this registry. It has
// image streams only if some are given, in JSON.
func fakeKubernetes(t *testing.T, image string, streams ...string) (url string) {
	t.Helper()
	more := ""
	if len(streams) > 0 {
		more = `, {"name": "image.openshift.io"}`
	}
	cluster := faketime.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		items, streamed := "", len(streams) > 0 && strings.HasSuffix(r.URL.Path, "/imagestreams")
		switch {
		case len(streams) > 0 && strings.Contains(r.URL.Path, "image.openshift.io/v1/namespaces/"):
			w.WriteHeader(http.StatusInternalServerError) // the changes of tags wait, so no tag follows a stream
			return
		case r.Method == http.MethodPost:
			_, _ = io.WriteString(w, `{"kind": "SelfSubjectAccessReview", "apiVersion": "authorization.k8s.io/v1",
				"status": {"allowed": true}}`)
			return
		case r.URL.Path == "/apis":
			_, _ = io.WriteString(w, `{"kind": "APIGroupList", "apiVersion": "v1",
				"groups": [{"name": "apps"}, {"name": "batch"}`+more+`]}`)
			return
		case strings.Contains(r.URL.Path, "openshift.io") && !streamed:
			w.WriteHeader(http.StatusNotFound)
			_, _ = io.WriteString(w, `{"kind": "Status", "apiVersion": "v1", "status": "Failure",
				"reason": "NotFound", "code": 404}`)
			return
		case r.URL.Query().Get("watch") != "":
			_ = http.NewResponseController(w).Flush()
			<-r.Context().Done()
			return
		case streamed:
			items = strings.Join(streams, ",")
		case strings.HasSuffix(r.URL.Path, "/pods"):
			items = `{"kind": "Pod", "apiVersion": "v1", "metadata": {"name": "a", "namespace": "b", "uid": "c"},
				"spec": {"containers": [{"image": "registry.example/` + image + `"}]}}`
		}
		_, _ = io.WriteString(w, `{"kind": "List", "apiVersion": "v1", "metadata": {"resourceVersion": "7"},
			"items": [`+items+`]}`)
	}))
	atEnd(t, cluster.Close)
	return cluster.URL
}
