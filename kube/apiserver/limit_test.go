package apiserver_test

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/serializer/protobuf"

	"skerry.dev/skerry/kube/apiserver"
)

const (
	asJSON     = "application/json"
	asYAML     = "application/yaml"
	asProtobuf = "application/vnd.kubernetes.protobuf"

	closedMaps = "/api/v1/namespaces/closed/configmaps"
)

// guarded is a server that asks for permissions before it decodes, and stores nothing. It denies the namespace
// "closed" and objects whose names begin with "closed".
func guarded() http.Handler {
	permit := func(ctx context.Context, verb apiserver.Verb, k apiserver.Key) error {
		repository := k.Namespace + "/" + k.Name
		if strings.HasPrefix(k.Name, "closed") {
			repository = "closed/"
		}
		return apiserver.Authorize(ctx, verb, repository, corev1.Resource("configmaps"), k)
	}
	create := func(_ context.Context, _ string, obj runtime.Object, _ apiserver.WriteOptions) (runtime.Object, error) {
		return obj, nil
	}
	configMaps := apiserver.Resource{
		Version: "v1", Name: "configmaps", Kind: "ConfigMap", Namespaced: true, Permit: permit, Create: create,
		New: func() runtime.Object { return new(corev1.ConfigMap) },
		List: func(context.Context, string, apiserver.ListOptions) (runtime.Object, error) {
			return new(corev1.ConfigMapList), nil
		},
		Update: func(
			_ context.Context, k apiserver.Key, change func(runtime.Object) (runtime.Object, error), _ apiserver.WriteOptions,
		) (runtime.Object, bool, error) {
			obj, err := change(&corev1.ConfigMap{Namespace: k.Namespace, Name: k.Name})
			return obj, false, err
		},
		Delete: func(context.Context, apiserver.Key, apiserver.WriteOptions) (runtime.Object, error) {
			return &metav1.Status{Status: metav1.StatusSuccess}, nil
		},
	}
	return apiserver.Handler(apiserver.Config{
		Log: slog.New(slog.DiscardHandler), User: func(*http.Request) (apiserver.User, error) { return user{}, nil },
		Schemas: map[string][]byte{"v1": []byte(configMapSchema)},
		Resources: []apiserver.Resource{
			configMaps,
			{Version: "v1", Name: "pods", Kind: "Pod", New: func() runtime.Object { return new(corev1.Pod) }},
			{Version: "v1", Name: "nodes", Kind: "Node", New: func() runtime.Object { return new(corev1.Node) }, Create: create},
			{
				Version: "v1", Name: "reviews", Permit: permit,
				Review: func(context.Context, []byte) (any, error) { return "reviewed", nil },
			},
		},
	})
}

func ask(h http.Handler, x exchange) *httptest.ResponseRecorder {
	r := httptest.NewRequest(x.method, x.path, strings.NewReader(x.body))
	r.Header.Set("Content-Type", x.kind)
	w := httptest.NewRecorder()
	h.ServeHTTP(w, r)
	return w
}

func expect(t *testing.T, all ...exchange) {
	t.Helper()
	h := guarded()
	for _, x := range all {
		w := ask(h, x)
		if w.Code != x.status || len(x.has) > 0 && !strings.Contains(w.Body.String(), x.has[0]) {
			t.Errorf("%s %.80s, %s, %.60q: %d %.300s, want %d %s", x.method, x.path, x.kind, x.body, w.Code, w.Body,
				x.status, x.has)
		}
	}
}

func inProtobuf(t testing.TB, kind string, obj runtime.Object) string {
	t.Helper()
	obj.GetObjectKind().SetGroupVersionKind(corev1.SchemeGroupVersion.WithKind(kind))
	var b bytes.Buffer
	if err := protobuf.NewSerializer(nil, nil).Encode(obj, &b); err != nil {
		t.Fatal(err)
	}
	return b.String()
}

// aliases returns a ConfigMap in YAML that becomes 5 MB.
func aliases(name string) string {
	text := "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: " + name + "}\n" +
		"data:\n  a: &a " + strings.Repeat("x", 100_000) + "\n"
	for i := range 50 {
		text += fmt.Sprintf("  b%d: *a\n", i)
	}
	return text
}

// Each of these bodies would get 400 or 413 if it were decoded.
func TestThePermissionComesBeforeTheBody(t *testing.T) {
	t.Parallel()
	wrong := &corev1.Pod{Name: "closed"}
	all := []exchange{
		{method: "POST", path: closedMaps, kind: asJSON, body: "{"},
		{method: "POST", path: closedMaps, kind: asJSON, body: strings.Repeat(" ", 3<<20+1)},
		{method: "POST", path: maps, kind: asJSON, body: `{"data": 1, "metadata": {"name": "closed"}}`},
		{method: "POST", path: maps, kind: asJSON, body: `{"data": 1, "metadata": {"generateName": "closed-"}}`},
		{method: "POST", path: maps, kind: asYAML, body: aliases("closed")},
		{method: "POST", path: maps, kind: asProtobuf, body: inProtobuf(t, "Pod", wrong)},
		{method: "PUT", path: closedMaps + "/a", kind: asYAML, body: aliases("a")},
		{method: "PATCH", path: closedMaps + "/a", kind: jsonPatch, body: "{"},
		{method: "PATCH", path: closedMaps + "/a?fieldManager=m", kind: applyPatch, body: aliases("a")},
		{method: "DELETE", path: closedMaps + "/a", kind: asJSON, body: "{"},
		{method: "POST", path: "/api/v1/reviews", kind: asJSON, body: `{"request": {"namespace": "closed"}}`},
	}
	for i := range all {
		all[i].status = http.StatusForbidden
	}
	expect(t, all...)
}

func TestBodiesAreLimitedByWhatTheyBecome(t *testing.T) {
	t.Parallel()
	owners := func(n int) string {
		about := metav1.ObjectMeta{Name: "a", OwnerReferences: make([]metav1.OwnerReference, n)}
		return inProtobuf(t, "ConfigMap", &corev1.ConfigMap{ObjectMeta: about})
	}
	list := func(n int) string { return `{"metadata":{"finalizers":[""` + strings.Repeat(`,""`, n-1) + "]}}" }
	copies := `[{"op":"add","path":"/x","value":["` + strings.Repeat("x", 1000) + `"]}` +
		strings.Repeat(`,{"op":"copy","from":"/x","path":"/x/-"}`, 12) + "]"
	tooLarge := func(method, path, kind, body, limit string) exchange {
		return exchange{method: method, path: path, kind: kind, body: body, status: 413, has: []string{limit}}
	}
	expect(t,
		tooLarge("POST", maps, asJSON, strings.Repeat(" ", 3<<20+1), "limit of 3 MiB"),
		tooLarge("POST", maps, asYAML, aliases("a"), "limit of 4 MiB"),
		tooLarge("PUT", maps+"/a", asYAML, aliases("a"), "limit of 4 MiB"),
		tooLarge("PATCH", maps+"/a?fieldManager=m", applyPatch, aliases("a"), "limit of 4 MiB"),
		tooLarge("POST", maps, asJSON, list(50_001), "limit of 50000"),
		tooLarge("POST", maps, asYAML, "# YAML\n"+list(50_001), "limit of 50000"),
		tooLarge("POST", "/api/v1/reviews", asJSON, list(50_001), "limit of 50000"),
		tooLarge("POST", maps, asProtobuf, owners(50_001), "limit of 50000"),
		tooLarge("PATCH", maps+"/a", jsonPatch, copies, "limit of 1 MiB"),
		tooLarge("PATCH", maps+"/a", mergePatch, list(10_001), "limit is 10000"),
		tooLarge("PATCH", maps+"/a", strategicPatch, list(10_001), "limit is 10000"),
		tooLarge("PATCH", maps+"/a", strategicPatch, list(1001), "limit is 1000"),
		tooLarge("PATCH", maps+"/a?fieldManager=m", applyPatch, list(10_001), "limit is 10000"),
		tooLarge("POST", "/api/v1/nodes", asYAML, "a: &a "+strings.Repeat("x", 9000)+"\nb: [*a, *a]", "limit of 16 KiB"),
		tooLarge("POST", "/api/v1/nodes", asJSON, list(6000), "limit of 16 KiB"),
		tooLarge("DELETE", maps, asJSON, list(6000), "limit of 16 KiB"),
		tooLarge("DELETE", maps, asYAML, strings.Repeat("- ", 101)+"a", "limit of 100 levels"),
		exchange{method: "POST", path: maps, kind: asProtobuf, body: owners(5000), status: 201},
		exchange{method: "POST", path: maps, kind: asJSON, body: list(5000), status: 201},
	)
}

func TestAMappingDoesNotGrowPastItsLimit(t *testing.T) {
	t.Parallel()
	data := func(prefix string, n int) string {
		fields := make([]string, n)
		for i := range fields {
			fields[i] = fmt.Sprintf(`"%s%d":""`, prefix, i)
		}
		return `{"metadata":{"name":"a"},"data":{` + strings.Join(fields, ",") + "}}"
	}
	w, limit := newWorld(t), []string{"limit of 10000"}
	w.do(exchange{method: "POST", path: maps, body: data("a", 10_001), status: 413, has: limit})
	w.do(exchange{method: "POST", path: maps, body: data("a", 10_000), status: 201})
	w.do(exchange{method: "PATCH", path: maps + "/a", kind: mergePatch, body: data("b", 1), status: 413, has: limit})
}

// The decoder would find the mistake in the quantity. With an exponent like -999999999, it would not end.
func TestAnotherKindIsNotDecoded(t *testing.T) {
	t.Parallel()
	expect(t, exchange{
		method: "POST", path: maps, kind: asJSON, status: 400, has: []string{"kind Pod; this path accepts only ConfigMap"},
		body: `{"apiVersion": "v1", "kind": "Pod", "spec": {"overhead": {"cpu": "much"}}}`,
	})
}

func TestQueriesAndWarningsAreLimited(t *testing.T) {
	t.Parallel()
	selector := func(name string, n int) string {
		return maps + "?" + name + "=" + url.QueryEscape("a!=b"+strings.Repeat(",a!=b", n-1))
	}
	limit := []string{"limit of 100"}
	expect(t,
		exchange{method: "GET", path: selector("labelSelector", 100), status: 200},
		exchange{method: "GET", path: selector("labelSelector", 101), status: 400, has: limit},
		exchange{method: "GET", path: selector("fieldSelector", 101), status: 400, has: limit},
		exchange{
			method: "POST", path: maps + "?fieldManager=" + strings.Repeat("m", 129), kind: asJSON, body: "{}",
			status: 400, has: []string{"limit of 128"},
		},
	)
	w := ask(guarded(), exchange{method: "POST", path: maps, body: `{"` + strings.Repeat("x", 100_000) + `": 1}`})
	if warning := w.Header().Get("Warning"); !strings.Contains(warning, "unknown field") || len(warning) > 300 {
		t.Errorf("a warning of %d bytes: %.100s", len(warning), warning)
	}
}

// Whatever a client sends, the answer is JSON. Without the permission, it is 403.
func FuzzBody(f *testing.F) {
	for _, seed := range []string{
		`{"metadata": {"name": "a"}, "data": {"x": "1"}}`, "apiVersion: v1\nkind: ConfigMap\ndata: {a: &a b, c: *a}",
		`[{"op": "add", "path": "/data", "value": {}}]`, `[{"op": "replace", "path": ""}]`, "null", "k8s\x00\x12\x02\x0a\x05",
		`{"metadata": {"$setElementOrder/finalizers": ["a"], "finalizers": ["a"]}}`, `{"$retainKeys": [{}]}`,
		`{"metadata": {"ownerReferences": [{"uid": {}}, {"uid": {}}]}}`, "apiVersion: v1\nkind: ConfigMap\ntypo: 1",
		inProtobuf(f, "ConfigMap", &corev1.ConfigMap{Name: "a"}),
	} {
		f.Add(seed)
	}
	h := guarded()
	f.Fuzz(func(t *testing.T, body string) {
		for _, kind := range []string{asJSON, asYAML, asProtobuf, jsonPatch, mergePatch, strategicPatch, applyPatch} {
			x := exchange{method: "POST", kind: kind, body: body}
			name := ""
			if strings.Contains(kind, "patch") {
				x.method, name = "PATCH", "/a?fieldManager=m"
			}
			x.path = maps + name
			if w := ask(h, x); !json.Valid(w.Body.Bytes()) || w.Code >= 500 {
				t.Errorf("%s: %d %s", kind, w.Code, w.Body)
			}
			x.path = closedMaps + name
			if w := ask(h, x); w.Code != http.StatusForbidden {
				t.Errorf("%s without the permission: %d %s", kind, w.Code, w.Body)
			}
		}
	})
}

// A list is served or refused as a bad request, whatever its selectors are.
func FuzzSelectors(f *testing.F) {
	for _, seed := range []string{"", "a in (b,c),!d", "metadata.name=a,metadata.namespace=b", `a\,b!=\=`, "a!==b"} {
		f.Add(seed)
	}
	h := guarded()
	f.Fuzz(func(t *testing.T, text string) {
		for _, name := range []string{"labelSelector", "fieldSelector", "limit"} {
			w := ask(h, exchange{method: "GET", path: maps + "?" + name + "=" + url.QueryEscape(text)})
			if w.Code != http.StatusOK && w.Code != http.StatusBadRequest {
				t.Errorf("%s: %d %s", name, w.Code, w.Body)
			}
		}
	})
}
