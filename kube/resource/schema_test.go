package resource_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/jsonschema-go/jsonschema"
	"sigs.k8s.io/yaml"

	"skerry.dev/skerry/kube/resource"
)

// schemaCheck returns a function that validates a document with the schema of object files.
func schemaCheck(t *testing.T) func(doc []byte) error {
	t.Helper()
	schema, err := resource.FileSchema().Resolve(nil)
	if err != nil {
		t.Fatal(err)
	}
	return func(doc []byte) error {
		var tree any
		if err := yaml.Unmarshal(doc, &tree); err != nil {
			t.Fatalf("%v: %s", err, doc)
		}
		return schema.Validate(tree)
	}
}

// Each line of the golden file must hold whatever the other fields of the object are.
func TestSchemaHasTheConstraintsOfTheValidation(t *testing.T) {
	var b bytes.Buffer
	for _, k := range append(resource.Kinds(), resource.Views()...) {
		s := k.Schema()
		delete(s.Properties, "apiVersion")
		delete(s.Properties, "kind")
		listConstraints(&b, k.Name, s)
	}
	golden(t, "schema.golden", b.Bytes())
}

func listConstraints(b *bytes.Buffer, path string, s *jsonschema.Schema) {
	switch {
	case len(s.Required) > 0:
		fmt.Fprintf(b, "%s requires %s\n", path, strings.Join(s.Required, ", "))
	case len(s.Enum) > 0:
		fmt.Fprintf(b, "%s is one of %q\n", path, s.Enum)
	case s.Type == "integer" && s.Minimum != nil:
		fmt.Fprintf(b, "%s is at least %v\n", path, *s.Minimum)
	case len(s.AnyOf) > 0:
		listConstraints(b, path, s.AnyOf[0])
	case s.Items != nil:
		listConstraints(b, path+"[]", s.Items)
	}
	for _, name := range slices.Sorted(maps.Keys(s.Properties)) {
		listConstraints(b, path+"."+name, s.Properties[name])
	}
}

func TestSchemaAgreesWithDecode(t *testing.T) {
	check := schemaCheck(t)
	const scanner, upstream = "database: 'db:2', gate: {repositories: [a/*], ", "registry: quay.io, "
	for _, c := range []struct{ kind, spec, valid, invalid string }{
		{"Scanner", scanner + "failOn: %s}", "high|HIGH|Low", "hihg|''|3|[high]"},
		{"Scanner", scanner + "%s}", "failOn: low", "failon: low|fixable: true"},
		{"Scanner", scanner + "failOn: low, allow: [%s]}", "stale|NoReader|noreader", "old"},
		{"RetentionPolicy", "rules: [{repositories: [a/*], keep: %s}]", "{}|null", "{newest: 3}|3"},
		{"RetentionPolicy", "rules: [{repositories: [a/*], keep: {mostRecentlyPushedCount: %s}}]", "1", "0|ten|1.5"},
		{"RetentionPolicy", "rules: [{%s}]", "repositories: [a/*]", "repositories: a/*|tags: [v*]"},
		{"Upstream", upstream + "freshFor: %s", "0|'0'|1h30m|1.5d|2W|90 days|1 Hour 5 min|5µs", "30|soon|1M|1y|''"},
		{"Upstream", upstream + "offline: %s", "true", "maybe|1"},
		{"Upstream", upstream + "link: {whenSpent: %s}", "Nothing|ClientsOnly|''", "nothing|Stop"},
		{"Upstream", upstream + "link: {monthlyBytes: %s}", "5000|1e9|1.1Gi|10 GiB|2gb|'1,000 MB'|9 bytes", "lots|8Mbit"},
		{"Upstream", upstream + "link: {windows: [{from: '%s', to: '24:00'}]}", "6:00|23:59", "25:00|6pm"},
		{
			"Upstream", upstream + "link: {windows: [{from: '1:00', to: '2:00', days: %s}]}",
			"[Sat, sunday]|Mon-Fri|'sat, sun'|[Fri – Mon]", "[Weekend]|daily",
		},
		{"Upstream", upstream + "mirror: [{repository: a, platforms: %s}]", "arm64|[linux/arm64]", "{os: linux}"},
		{"ResourceQuota", "namespace: a, hard: {%s: 10}", "storage", "storge"},
		{"Webhook", "url: 'https://ci.example', events: [%s]", "Push", "Pushed"},
	} {
		for want, values := range map[bool]string{true: c.valid, false: c.invalid} {
			for value := range strings.SplitSeq(values, "|") {
				doc := fmt.Appendf(nil, "{apiVersion: skerry.dev/v1, kind: %s, metadata: {name: cluster}, spec: {%s}}",
					c.kind, fmt.Sprintf(c.spec, value))
				_, decoded := resource.Decode(doc)
				if checked := check(doc); (checked == nil) != want || (decoded == nil) != want {
					t.Errorf("%s: want valid = %v\nschema: %v\nDecode: %v", doc, want, checked, decoded)
				}
			}
		}
	}
}

func TestSchemaChecksKindsAndLists(t *testing.T) {
	check := schemaCheck(t)
	for object, want := range map[string]bool{
		"{apiVersion: skerry.dev/v1, kind: Upstream, metadata: {name: quay.io}, status: {a: 1}}": true,
		"{apiVersion: skerry.dev/v1, kind: Upstram, metadata: {name: quay.io}}":                  false,
		"{apiVersion: skerry.dev/v2, kind: Upstream, metadata: {name: quay.io}}":                 false,
		"{apiVersion: skerry.dev/v1, kind: Upstream}":                                            false,
	} {
		for _, doc := range []string{object, "[" + object + "]", "{apiVersion: v1, kind: List, items: [" + object + "]}"} {
			if err := check([]byte(doc)); (err == nil) != want {
				t.Errorf("%s: %v, want valid = %v", doc, err, want)
			}
		}
	}
}

func TestSchemaHasTheDescriptionsOfExplain(t *testing.T) {
	text, err := json.Marshal(resource.FileSchema())
	if want := (resource.ScanGate{}).SwaggerDoc()["failOn"]; err != nil || !bytes.Contains(text, []byte(want)) {
		t.Errorf("the schema lacks %q: %v", want, err)
	}
}

func TestSchemaAcceptsTheExamplesOfTheManual(t *testing.T) {
	check := schemaCheck(t)
	pages, _ := filepath.Glob("../../appliance/doc/*.md") // the pattern is valid
	object := regexp.MustCompile(`(?m)^ {4,}(- )?apiVersion: .*\n( {4,}(.*:.*|- .*)\n)+`)
	found := 0
	for _, page := range pages {
		text, err := os.ReadFile(page)
		if err != nil {
			t.Fatal(err)
		}
		for _, doc := range object.FindAll(text, -1) {
			if bytes.Contains(doc, []byte("kind: ImageSetConfiguration")) { // for bundles
				continue
			}
			if bytes.Contains(doc, []byte(".toolkit.fluxcd.io/")) { // for Flux
				continue
			}
			found++
			if err := check(doc); err != nil {
				t.Errorf("%s: %v\n%s", page, err, doc)
			}
		}
	}
	if found < 15 {
		t.Errorf("found only %d examples", found)
	}
}
