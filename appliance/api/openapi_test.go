package api_test

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/google/jsonschema-go/jsonschema"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/meta"
)

// description is the part of the description that these tests read.
type description struct {
	OpenAPI string
	Paths   map[string]map[string]struct {
		OperationID string
		Summary     string
		RequestBody *json.RawMessage
		Responses   map[string]struct{ Content map[string]json.RawMessage }
	}
	Components struct{ Schemas map[string]json.RawMessage }
}

// described returns the description as clients get it, and the handler that serves it.
func described(t *testing.T) (description, string, http.Handler) {
	t.Helper()
	h := api.Handler(api.Config{
		Operator: struct{ api.Operator }{}, View: func(*http.Request) (api.Viewer, error) { return api.Viewer{}, nil },
	})
	w := httptest.NewRecorder()
	h.ServeHTTP(w, httptest.NewRequest(http.MethodGet, api.Prefix+"/openapi", nil))
	var d description
	if err := json.Unmarshal(w.Body.Bytes(), &d); w.Code != http.StatusOK || err != nil {
		t.Fatalf("%d, %v: %.500s", w.Code, err, w.Body)
	}
	return d, w.Body.String(), h
}

// Every route of the control API is in its description, and the description has no other.
func TestEveryRouteIsDescribed(t *testing.T) {
	d, _, h := described(t)
	served := patterns(t, h)
	ids := map[string]bool{}
	for path, operations := range d.Paths {
		for method, o := range operations {
			pattern := strings.ToUpper(method) + " " + path
			if !served[pattern] {
				t.Errorf("%s is described, but not served", pattern)
			}
			delete(served, pattern)
			if ids[o.OperationID] || o.OperationID == "" || o.Summary == "" || strings.HasSuffix(o.Summary, ".") {
				t.Errorf("%s has the operationId %q and the summary %q", pattern, o.OperationID, o.Summary)
			}
			ids[o.OperationID] = true
		}
	}
	for pattern := range served {
		t.Errorf("%s is served, but not described: register it as a route", pattern)
	}
}

// emptyOperator is the operator for the routes that have no body or name that could be invalid.
type emptyOperator struct{ api.Operator }

func (emptyOperator) WhoAmI(*http.Request) (api.Identity, error) { return api.Identity{}, nil }

func (emptyOperator) DeletedImages(*http.Request, meta.RepoName) ([]meta.Deleted, error) {
	return nil, nil
}

func (emptyOperator) Activities(*http.Request, api.ActivityQuery) (api.ActivityPage, error) {
	return api.ActivityPage{}, nil
}

// A route is only for administrators unless this test lists it. So a route cannot become public by mistake.
func TestOnlyListedRoutesAreOpenToOtherUsers(t *testing.T) {
	want := map[string]string{
		"GET /repositories": "viewers", "GET /tags": "viewers", "GET /image": "viewers", "GET /history": "viewers",
		"GET /disk": "viewers", "GET /openapi": "viewers", "POST /ready": "viewers", "GET /scan": "viewers",
		"GET /images/untagged": "viewers", "GET /schema": "viewers", "GET /images/locate": "viewers",
		"GET /images/name":    "viewers",
		"POST /images/delete": "users", "POST /images/undelete": "users", "POST /images/copy": "users",
		"POST /images/revert": "users", "GET /deleted": "users", "POST /kubernetes/streams": "users",
		"GET /whoami": "users", "POST /images/hold": "users", "GET /activities": "users",
		"PUT /users/{name}/password": "delegates", "GET /teams": "delegates", "PUT /teams/{name}": "delegates",
		"GET /tokens": "delegates", "POST /tokens/{name}": "delegates", "PUT /tokens/{name}/secret": "delegates",
		"DELETE /tokens/{name}": "delegates", "GET /grants": "delegates", "POST /grants": "delegates",
		"DELETE /grants": "delegates", "POST /sites/{name}/sync": "sites", "GET /revisions/{name}": "sites",
		"POST /sites/{name}/held":  "sites",
		"POST /sites/{name}/join":  "users", // the body must be signed with a token
		"POST /sites/{name}/trust": "users", // the answer has only public keys and certificates

		"POST /objects/apply": "members", "POST /objects/delete": "members", "POST /retention": "members",
		"GET /retentionpolicies": "members", "GET /retentionpolicies/{name}": "members", "GET /rules": "members",
		"GET /namespaces/{namespace}/retentionpolicies/{name}": "members", "GET /resourcequotas": "members",
		"GET /resourcequotas/{name}": "members", "GET /teams/{name}/tagrules": "members",
		"PUT /teams/{name}/tagrules": "members",
	}
	var callers string
	h := api.Handler(api.Config{
		Operator: emptyOperator{},
		Audit:    func(*http.Request, string, error) {},
		Admit: func(r *http.Request) (string, error) {
			if api.IsDelegated(r) {
				callers = "delegates"
			}
			return "joe", api.ErrForbidden
		},
		Member: func(*http.Request) (api.RulesOperator, string, error) {
			callers = "members"
			return nil, "", api.ErrForbidden
		},
		View: func(*http.Request) (api.Viewer, error) {
			callers = "viewers"
			return api.Viewer{}, api.ErrForbidden
		},
	})
	for pattern := range patterns(t, h) {
		// The body and the name are invalid, so a route that accepts the caller ends before it needs an Operator.
		method, path, _ := strings.Cut(pattern, " ")
		r, w := httptest.NewRequest(method, path+"?repository=A", strings.NewReader("{")), httptest.NewRecorder()
		callers = ""
		if h.ServeHTTP(w, r); w.Code == http.StatusUnauthorized {
			callers = "sites"
		} else if w.Code != http.StatusForbidden {
			callers = "users"
		}
		if listed := want[strings.Replace(pattern, api.Prefix, "", 1)]; callers != listed {
			t.Errorf("%s is open to %q, want %q", pattern, callers, listed)
		}
	}
}

// patterns returns the patterns of a ServeMux, which has no method for that, except those that answer 404.
func patterns(t *testing.T, h http.Handler) map[string]bool {
	t.Helper()
	all := map[string]bool{}
	index := reflect.ValueOf(h).Elem().FieldByName("index")
	for _, list := range index.FieldByName("segments").Seq2() {
		for i := range list.Len() {
			all[list.Index(i).Elem().FieldByName("str").String()] = true
		}
	}
	if len(all) < 50 {
		t.Fatalf("only %d patterns were found; does http.ServeMux keep them elsewhere?", len(all))
	}
	return all
}

// The schemas are those of the Go types, and every reference leads to one.
func TestSchemasComeFromTheTypes(t *testing.T) {
	d, text, _ := described(t)
	if !strings.HasPrefix(d.OpenAPI, "3.") {
		t.Errorf("version %q", d.OpenAPI)
	}
	const ref = `"$ref":"#/components/schemas/`
	for part := range strings.SplitSeq(text, ref) {
		name, _, _ := strings.Cut(part, `"`)
		if part != text[:len(part)] && d.Components.Schemas[name] == nil {
			t.Errorf("there is no schema %s", name)
		}
	}
	var status struct {
		Properties map[string]any
		Required   []string
	}
	if err := json.Unmarshal(d.Components.Schemas["Status"], &status); err != nil {
		t.Fatal(err)
	}
	fields := reflect.TypeFor[api.Status]()
	if len(status.Properties) != fields.NumField() || len(status.Required) == 0 {
		t.Errorf("Status has %d properties, and %d fields", len(status.Properties), fields.NumField())
	}
	prune := d.Paths[api.Prefix+"/prune"]["post"]
	if prune.RequestBody == nil || !strings.Contains(string(*prune.RequestBody), "PruneRequest") {
		t.Errorf("prune takes %s", *prune.RequestBody)
	}
	answer := string(prune.Responses["200"].Content["application/json"])
	if !strings.Contains(answer, "meta.PruneReport") {
		t.Errorf("prune answers %s", answer)
	}
}

// Answers look as their schemas say, with every field set and with none.
func TestAnswersFitTheirSchemas(t *testing.T) {
	_, text, _ := described(t)
	var d struct {
		Components struct{ Schemas map[string]*jsonschema.Schema }
	}
	// The library finds referenced schemas only in $defs.
	text = strings.ReplaceAll(text, "#/components/schemas/", "#/$defs/")
	if err := json.Unmarshal([]byte(text), &d); err != nil {
		t.Fatal(err)
	}
	byName := &jsonschema.Schema{Defs: d.Components.Schemas, Properties: map[string]*jsonschema.Schema{}}
	for name := range api.ResponseTypes() {
		byName.Properties[name] = &jsonschema.Schema{Ref: "#/$defs/" + name}
	}
	schema, err := byName.Resolve(nil)
	if err != nil {
		t.Fatal(err)
	}
	for name, of := range api.ResponseTypes() {
		answer := reflect.New(of).Interface()
		for range 2 {
			b, err := json.Marshal(answer)
			if err != nil {
				t.Fatal(err)
			}
			var v any
			if err := json.Unmarshal(b, &v); err != nil {
				t.Fatal(err)
			}
			if err := schema.Validate(map[string]any{name: v}); err != nil {
				t.Errorf("%s: %v: %s", name, err, b)
			}
			fill(reflect.ValueOf(answer).Elem())
		}
	}
}

// fill sets every field in v to something.
func fill(v reflect.Value) {
	switch at := v.Addr().Interface().(type) {
	case *time.Time:
		*at = time.Now()
		return
	case *json.RawMessage:
		*at = json.RawMessage(`{"apiVersion":"skerry.dev/v1","kind":"Upstream","metadata":{"name":"quay.io"}}`)
		return
	}
	switch v.Kind() {
	case reflect.Struct:
		for i := range v.NumField() {
			if v.Type().Field(i).IsExported() {
				fill(v.Field(i))
			}
		}
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		fill(v.Elem())
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		fill(v.Index(0))
	case reflect.Map:
		key, value := reflect.New(v.Type().Key()).Elem(), reflect.New(v.Type().Elem()).Elem()
		fill(key)
		fill(value)
		v.Set(reflect.MakeMap(v.Type()))
		v.SetMapIndex(key, value)
	case reflect.String:
		v.SetString("x")
	case reflect.Bool:
		v.SetBool(true)
	case reflect.Int, reflect.Int64, reflect.Int32:
		v.SetInt(7)
	case reflect.Uint, reflect.Uint64, reflect.Uint32, reflect.Uint16, reflect.Uint8:
		v.SetUint(7)
	case reflect.Float64:
		v.SetFloat(0.5)
	default:
		panic("the test cannot fill a " + v.Type().String())
	}
}
