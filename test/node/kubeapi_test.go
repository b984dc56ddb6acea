package node_test

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance"
	"skerry.dev/skerry/test/faketime"
)

func TestKubernetesAPI(t *testing.T) {
	faketime.Parallel(t)
	n := start(t, appliance.Config{Data: t.TempDir()})
	n.push("team/app", "v1", []byte("layer"))

	for _, c := range []struct {
		method, path, body string
		status             int
		has                string
	}{
		{"GET", "/apis/project.openshift.io/v1/projects", "", 200, `"name":"team"`},
		{"POST", "/apis/authentication.k8s.io/v1/selfsubjectreviews", "{}", 201, `"username":"admin"`},
		{"GET", "/apis", "", 200, `"name":"project.openshift.io"`},
		{"GET", "/version", "", 200, `"major":"1"`},
		{"GET", "/apis/none.example/v1/things", "", 404, "could not find the requested resource"},
		// The control API keeps its paths.
		{"GET", "/apis/skerry.dev/v1/status", "", 200, `"version"`},
		{"GET", "/apis/skerry.dev/v1/none", "", 404, "use the skerry program of its version"},
		{"GET", "/apis/imageregistry.operator.openshift.io/v1/configs", "", 200, `"kind":"List"`},
	} {
		answer := n.want(c.status, c.method, c.path, "application/json", []byte(c.body))
		if !strings.Contains(answer, c.has) {
			t.Errorf("%s %s: no %s in %s", c.method, c.path, c.has, answer)
		}
	}
}

// oc takes an HTML page at / for the console of a cluster, and refuses to log in.
func TestOCFindsNoConsole(t *testing.T) {
	faketime.Parallel(t)
	n := start(t, appliance.Config{Data: t.TempDir()})
	for path, want := range map[string]int{"/": http.StatusOK, "/apis": http.StatusUnauthorized} {
		method := map[string]string{"/": http.MethodHead}[path]
		req, err := http.NewRequestWithContext(t.Context(), method, n.url+path, nil)
		if err != nil {
			t.Fatal(err)
		}
		resp, err := n.over.Do(req)
		if err != nil {
			t.Fatal(err)
		}
		_, _ = io.Copy(io.Discard, resp.Body)
		_ = resp.Body.Close()
		if kind := resp.Header.Get("Content-Type"); resp.StatusCode != want || kind != "application/json" {
			t.Errorf("%s: status %d and %s, want %d and JSON", path, resp.StatusCode, kind, want)
		}
	}
}
