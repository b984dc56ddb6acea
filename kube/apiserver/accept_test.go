package apiserver_test

import (
	"context"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"

	"skerry.dev/skerry/kube/apiserver"
)

// acceptHandler serves one large object of a kind with protobuf, and one of a kind without.
func acceptHandler() http.Handler {
	resource := func(name, kind string, obj runtime.Object) apiserver.Resource {
		return apiserver.Resource{
			Version: "v1", Name: name, Kind: kind, New: obj.DeepCopyObject,
			Get: func(context.Context, apiserver.Key) (runtime.Object, error) { return obj.DeepCopyObject(), nil },
		}
	}
	return apiserver.Handler(apiserver.Config{
		Resources: []apiserver.Resource{
			resource("nodes", "Node", &corev1.Node{Spec: corev1.NodeSpec{ProviderID: strings.Repeat("x", 200<<10)}}),
			resource("reviews", "Review", &unstructured.Unstructured{}),
		},
		Log: slog.New(slog.DiscardHandler), User: func(*http.Request) (apiserver.User, error) { return user{}, nil },
	})
}

func TestTheAnswerHasTheBestTypeThatTheClientAccepts(t *testing.T) {
	t.Parallel()
	const (
		node, review = "/api/v1/nodes/a", "/api/v1/reviews/a"
		json         = "application/json"
		discovery    = json + ";g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList"
	)
	h := acceptHandler()
	for _, c := range []struct{ path, accept, want string }{ // | begins another header; "" is 406
		{review, asProtobuf + ", " + json, json},
		{review, asProtobuf + ", */*", json},
		{review, asProtobuf, ""},
		{node, asProtobuf + ", */*", asProtobuf},
		{node, "*/*, " + asProtobuf, asProtobuf},
		{node, json + ", " + asProtobuf, json},
		{node, "text/html|" + json, json},
		{node, "text/html,\tApplication/JSON; charset=\"utf-8\"", json},
		{node, json + ";Q=0.5, " + asProtobuf, asProtobuf},
		{node, "*/*, " + asProtobuf + ";q=0.1", json},
		{node, json + ";q=0, application/*", asProtobuf},
		{node, json + ";q=0", ""},
		{node, "nonsense", ""},
		{node, "", json},
		{node, json + ";as=Table;v=v1;g=meta.k8s.io|" + asProtobuf, asProtobuf}, // the resource has no table
		{"/api", "text/html|" + discovery, discovery},
		{"/api", discovery + ";q=0.5, " + json, json},
		{
			"/openapi/v2", "application/com.github.proto-openapi.spec.v2@v1.0+protobuf",
			"application/com.github.proto-openapi.spec.v2.v1.0+protobuf",
		},
		{"/openapi/v2", "application/com.github.proto-openapi.spec.v2@v1.0+protobuf;q=0, */*", json},
	} {
		r, w := httptest.NewRequestWithContext(t.Context(), http.MethodGet, c.path, nil), httptest.NewRecorder()
		r.Header["Accept"] = strings.Split(c.accept, "|")
		h.ServeHTTP(w, r)
		got := w.Header().Get("Content-Type")
		if c.want == "" && w.Code != http.StatusNotAcceptable || c.want != "" && (w.Code != http.StatusOK || got != c.want) {
			t.Errorf("%s with %q: %d %s, want %q", c.path, c.accept, w.Code, got, c.want)
		}
	}
	for accept, want := range map[string]string{"br|GZIP; q=0.5": "gzip", "gzip;q=0.0, br": ""} {
		r, w := httptest.NewRequestWithContext(t.Context(), http.MethodGet, node, nil), httptest.NewRecorder()
		r.Header["Accept-Encoding"] = strings.Split(accept, "|")
		h.ServeHTTP(w, r)
		if got := w.Header().Get("Content-Encoding"); got != want {
			t.Errorf("the encoding for %q is %q, want %q", accept, got, want)
		}
	}
}
