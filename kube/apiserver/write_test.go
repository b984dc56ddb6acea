package apiserver_test

import (
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/serializer/protobuf"
)

const (
	mergePatch     = "application/merge-patch+json"
	jsonPatch      = "application/json-patch+json"
	strategicPatch = "application/strategic-merge-patch+json"
)

func TestWrites(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	for _, x := range []exchange{
		{
			method: "POST", path: maps, body: `{"metadata": {"name": "a"}, "data": {"x": "1"}}`,
			status: 201, has: []string{`"uid":"uid-a"`},
		},
		{
			method: "POST", path: maps, body: `{"metadata": {"name": "a"}}`,
			status: 409, has: []string{`"reason":"AlreadyExists"`},
		},
		{method: "POST", path: maps + "?dryRun=All", body: `{"metadata": {"name": "dry"}}`, status: 201},
		{method: "GET", path: maps + "/dry", status: 404},
		{
			method: "POST", path: maps, kind: "application/yaml", body: "metadata:\n  generateName: made-",
			status: 201, has: []string{`"name":"made-`},
		},

		{
			method: "PUT", path: maps + "/a", body: `{"metadata": {"name": "a"}, "data": {"x": "2"}}`,
			status: 200, has: []string{`"uid":"uid-a"`, `"x":"2"`},
		},
		{
			method: "PUT", path: maps + "/a", body: `{"metadata": {"name": "a", "resourceVersion": "1"}}`, status: 409,
			has: []string{`"reason":"Conflict"`, "modified"},
		},
		{method: "PUT", path: maps + "/new", body: `{"data": {"x": "2"}}`, status: 201, has: []string{`"name":"new"`}},
		{method: "PUT", path: maps + "/gone", body: `{"metadata": {"resourceVersion": "1"}}`, status: 404},

		{
			method: "PATCH", path: maps + "/a", kind: mergePatch, body: `{"data": {"y": "3"}}`,
			status: 200, has: []string{`"data":{"x":"2","y":"3"}`},
		},
		{
			method: "PATCH", path: maps + "/a", kind: strategicPatch, body: `{"data": {"y": null}}`,
			status: 200, has: []string{`"data":{"x":"2"}`},
		},
		{
			method: "PATCH", path: maps + "/a", kind: jsonPatch, body: `[{"op": "replace", "path": "/data/x", "value": "4"}]`,
			status: 200, has: []string{`"x":"4"`},
		},
		{
			method: "PATCH", path: maps + "/a", kind: jsonPatch, body: `[{"op": "test", "path": "/data/x", "value": "5"}]`,
			status: 422,
		},
		{method: "PATCH", path: maps + "/a", kind: jsonPatch, body: `{`, status: 400},
		{method: "PATCH", path: maps + "/a", kind: "text/plain", status: 415},
		{method: "PATCH", path: maps + "/none", kind: mergePatch, body: `{}`, status: 404},

		{method: "DELETE", path: maps + "/a", body: `{"preconditions": {"uid": "other"}}`, status: 409},
		{
			method: "DELETE", path: maps + "/a", body: `{"propagationPolicy": "Background"}`,
			status: 200, has: []string{`"name":"a"`},
		},
		{method: "DELETE", path: maps + "/a", status: 404},
		{method: "DELETE", path: maps, status: 200, has: []string{`"name":"new"`}},
		{method: "GET", path: maps, status: 200, has: []string{`"items":[]`}},
	} {
		w.do(x)
	}
}

func TestBadBodiesChangeNothing(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	typo := `{"metadata": {"name": "a"}, "dat": {}}`
	for _, x := range []exchange{
		{path: "?fieldValidation=Strict", body: typo, status: 400, has: []string{`unknown field \"dat\"`}},
		{path: "?fieldValidation=Other", body: typo, status: 400, has: []string{"Ignore, Warn or Strict"}},
		{path: "?dryRun=Some", body: `{}`, status: 400, has: []string{"it can only be All"}},
		{body: `{`, status: 400, has: []string{"not a valid ConfigMap"}},
		{body: `{"kind": "Pod", "apiVersion": "v1"}`, status: 400},
		{body: `{"kind": "DeleteOptions", "apiVersion": "v1"}`, status: 400, has: []string{"accepts only ConfigMap"}},
		{body: `{"metadata": {"namespace": "other"}}`, status: 400, has: []string{`namespace \"other\"`}},
		{body: `x`, kind: "text/plain", status: 415, has: []string{"application/json"}},
		{body: strings.Repeat(" ", 4<<20), status: 413},
	} {
		x.method, x.path = "POST", maps+x.path
		w.do(x)
	}
	w.do(exchange{method: "GET", path: maps, status: 200, has: []string{`"items":[]`}})
	w.do(exchange{method: "POST", path: maps, body: typo, status: 201, has: []string{`299 - "unknown field`}})
}

// Clients of Kubernetes' own kinds write protobuf.
func TestProtobufBody(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	scheme := runtime.NewScheme()
	if err := corev1.AddToScheme(scheme); err != nil {
		t.Fatal(err)
	}
	var body strings.Builder
	m := &corev1.ConfigMap{
		Kind: "ConfigMap", APIVersion: "v1", Name: "a",
		Data: map[string]string{"x": "binary"},
	}
	if err := protobuf.NewSerializer(scheme, scheme).Encode(m, &body); err != nil {
		t.Fatal(err)
	}
	w.do(exchange{
		method: "POST", path: maps, kind: "application/vnd.kubernetes.protobuf", body: body.String(), status: 201,
		has: []string{`"x":"binary"`},
	})
}
