package node_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/google/jsonschema-go/jsonschema"
	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/oci/ocitest"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/test/faketime"
)

type describedAPI struct {
	Paths      map[string]map[string]describedOperation
	Components struct{ Schemas map[string]*jsonschema.Schema }
}

type describedOperation struct {
	Parameters []struct {
		In       string
		Required bool
	}
	RequestBody struct{ Required bool }
	Responses   map[string]struct {
		Content map[string]struct{ Schema *jsonschema.Schema }
	}
}

func (o describedOperation) requiresInput() bool {
	for _, p := range o.Parameters {
		if p.Required && p.In == "query" {
			return true
		}
	}
	return o.RequestBody.Required
}

// describedAPI returns the OpenAPI document. Its references lead to $defs, because the validator looks only there.
func (n *node) describedAPI() (d describedAPI) {
	text := n.want(http.StatusOK, http.MethodGet, api.Prefix+"/openapi", "", nil)
	n.noError(json.Unmarshal([]byte(strings.ReplaceAll(text, "#/components/schemas/", "#/$defs/")), &d))
	return d
}

func TestOperationsRequireTheInputThatIsDescribed(t *testing.T) {
	faketime.Parallel(t)
	n := newNode(t)
	// These need one of several fields, or something that a new registry lacks.
	conditional := []string{
		"/keyrotations", "/kubernetes/", "/ldap/", "/ready", "/sites/", "/centredisks", "/cluster/members/", "/reload",
	}
	for path, methods := range n.describedAPI().Paths {
		exempt := slices.ContainsFunc(conditional, func(p string) bool { return strings.HasPrefix(path, api.Prefix+p) })
		for method, o := range methods {
			url := strings.NewReplacer("{name}", "a", "{namespace}", "a", "{id}", "a").Replace(path)
			status, body := n.do(strings.ToUpper(method), url, "", nil)
			succeeded := status == http.StatusOK && !strings.Contains(body, `{"failure":`)
			invalid := strings.Contains(body, `"reason":"BadRequest"`)
			if o.requiresInput() && succeeded || !o.requiresInput() && invalid && !exempt {
				t.Errorf("%s %s: input is required = %v, but without input: %.200s", method, path, o.requiresInput(), body)
			}
		}
	}
}

// createEachKind leaves the node with an object of each kind and each view.
func (n *node) createEachKind() {
	n.pushImage("shop/app", "v1", ocitest.NewImage("app", ocitest.Tar(n.t, ocitest.Text("a", "a"))))
	n.block(digest.FromString("blocked").String())
	n.robot("ci", "registry-viewer on shop")
	n.noError(n.client().SetTeam(n.t.Context(), api.Team{Name: "shop", Title: "Shop"}))
	n.want(http.StatusOK, http.MethodPut, api.Prefix+"/tagrules", "", []byte(`[{"repositories":"shop/*","tags":"v*"}]`))
	n.apply(keepOne("shop/builds", "shop/*"))
	n.apply(quotaOf("shop"))
	n.offerUpdate()
	n.apply(`{apiVersion: v1, kind: LimitRange, metadata: {name: sizes, namespace: shop}, ` +
		`spec: {limits: [{type: openshift.io/Image, max: {storage: 1.5Gi}}]}}`)
	const mirrors = "[{source: a.example, mirrors: [b.example]}]"
	const link = "link: {monthlyBytes: 1.5GB, windows: [{days: Mon-Fri, from: '6:00', to: '24:00'}]}"
	for kind, fields := range map[string]string{
		"Config":               "spec: {logLevel: Normal, requests: {read: {maxWaitInQueue: 1m}}}",
		"ImagePruner":          "spec: {suspend: true, keepYoungerThanDuration: 2d}",
		"Image":                "spec: {registrySources: {blockedRegistries: [d.example]}}",
		"Secret":               "stringData: {key: value}",
		"ConfigMap":            "data: {key: value}",
		"ImageDigestMirrorSet": "spec: {imageDigestMirrors: " + mirrors + "}",
		"ImageTagMirrorSet":    "spec: {imageTagMirrors: " + mirrors + "}",
		"Upstream":             "spec: {registry: c.example, offline: true, freshFor: 2 days, " + link + "}",
		"Zone":                 "spec: {" + link + "}",
		"Site":                 "spec: {platforms: arm64, " + link + "}",
		"Rollout":              "spec: {sites: {matchLabels: {kind: ship}}, images: [{repository: shop/app}]}",
		"Webhook":              "spec: {url: '" + n.url + "', events: [Pull]}",
		resource.LDAPKind:      "spec: {url: '" + strings.Replace(n.url, "http", "ldaps", 1) + "/dc=example?uid'}",
		"Scanner":              "spec: {database: 'db:2', gate: {repositories: [prod/*], failOn: High}}",
	} {
		k, _ := resource.KindOf(kind)
		n.apply(fmt.Sprintf("{apiVersion: %s, kind: %s, metadata: {name: cluster}, %s}", k.APIVersion(), kind, fields))
	}
}

func TestExportsFitTheSchemaOfFiles(t *testing.T) {
	faketime.Parallel(t)
	n := newNode(t)
	n.createEachKind()
	var file jsonschema.Schema
	n.decoded(api.Prefix+"/schema", &file)
	schema, err := file.Resolve(nil)
	n.noError(err)
	for _, showSecrets := range []bool{false, true} {
		export, err := n.client().Export(t.Context(), api.ExportRequest{ShowSecrets: showSecrets})
		n.noError(err)
		exported := map[any]bool{}
		for _, doc := range export.Items {
			var object map[string]any
			n.noError(json.Unmarshal(doc, &object))
			exported[object["kind"]] = true
			if err := schema.Validate(object); err != nil {
				t.Errorf("%v: %s", err, doc)
			}
		}
		for _, k := range append(resource.Kinds(), resource.Views()...) {
			if !exported[k.Name] {
				t.Errorf("the export has no %s; add one to createEachKind", k.Name)
			}
		}
	}
}

func TestResponsesFitTheOpenAPIDocument(t *testing.T) {
	faketime.Parallel(t)
	n := newNode(t)
	n.createEachKind()
	d := n.describedAPI()
	byPath := &jsonschema.Schema{Defs: d.Components.Schemas, Properties: map[string]*jsonschema.Schema{}}
	for path, methods := range d.Paths {
		if s := methods["get"].Responses["200"].Content["application/json"].Schema; s != nil {
			byPath.Properties[path] = s
		}
	}
	schema, err := byPath.Resolve(nil)
	n.noError(err)
	checked := 0
	for path := range byPath.Properties {
		url := strings.Replace(path, "{name}", "cluster", 1) + "?repository=shop/app&reference=v1&tag=v1"
		status, body := n.do(http.MethodGet, url, "", nil)
		if status != http.StatusOK {
			continue
		}
		checked++
		var response any
		n.noError(json.Unmarshal([]byte(body), &response))
		if err := schema.Validate(map[string]any{path: response}); err != nil {
			t.Errorf("%s: %v", path, err)
		}
	}
	if checked < 50 {
		t.Errorf("only %d operations have succeeded", checked)
	}
}

func TestAMistypedKindOfATeamIsNoMatterOfPermissions(t *testing.T) {
	faketime.Parallel(t)
	ann := newNode(t).teamUser("ann", "registry-admin", "shop")
	for _, kind := range []string{"RetentionPolcy", "retentionpolicy"} {
		doc := strings.Replace(keepOne("shop/builds", "shop/*"), resource.RetentionKind, kind, 1)
		_, err := ann.ApplyObject(t.Context(), api.ApplyRequest{Document: doc})
		wantStatus(t, http.StatusBadRequest, err)
		if !strings.Contains(fmt.Sprint(err), "did you mean RetentionPolicy?") {
			t.Errorf("%s: %v", kind, err)
		}
		wantStatus(t, http.StatusNotFound, ann.DeleteObject(t.Context(), api.ObjectName{Kind: kind, Name: "shop/builds"}))
	}
	_, err := ann.ApplyObject(t.Context(), api.ApplyRequest{Document: quotaOf("shop")})
	wantStatus(t, http.StatusForbidden, err)
}
