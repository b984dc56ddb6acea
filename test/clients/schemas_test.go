//go:build clients

package clients

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"skerry.dev/skerry/test/kubelet/machine"
)

// newNodeJSBox returns a box with the packages of schematools, and with one of its programs.
func newNodeJSBox(t *testing.T, program string) *box {
	t.Helper()
	b := newBox(t)
	command, err := exec.LookPath("yaml-language-server") // in node_modules/.bin
	if err == nil {
		err = os.Symlink(filepath.Dir(filepath.Dir(command)), b.path("node_modules"))
	}
	if err != nil {
		t.Fatal(err)
	}
	b.write(program, b.read(filepath.Join("schematools", program)))
	b.env = append(b.env, "NODE_EXTRA_CA_CERTS="+b.CA, "PATH="+filepath.Dir(b.Options.Binary)+":"+os.Getenv("PATH"))
	return b
}

func TestAnEditorMarksWrongFieldsAndValues(t *testing.T) {
	t.Parallel()
	b := newNodeJSBox(t, "diagnose.mjs")
	b.run("sh", "-c", machine.Manual(t, "automation.md", "--schema"))
	example := machine.Manual(t, "automation.md", "$schema")
	comment, _, _ := strings.Cut(example, "\n")
	export := b.run(b.Options.Binary, "export", "--data", b.Options.Data)
	files := []string{
		b.write("registry/example.yaml", example),
		b.write("registry/export.yaml", comment+"\n"+strings.ReplaceAll(export, "---\n", "---\n"+comment+"\n")),
	}
	const gate, rule = "database: 'db:2', gate: {repositories: [a/*], %s}", "rules: [{repositories: [a/*], keep: {%s}}]"
	var wanted []string
	for i, c := range []struct{ kind, spec, fields, mark string }{
		{"Scanner", gate, "failOn: HIGH, allow: [stale]", ""},
		{"Scanner", gate, "failOn: high, fixabel: true", "Property fixabel is not allowed"},
		{"Scanner", gate, "failOn: hihg", `Value is not accepted. Valid values: "low", "medium"`},
		{"RetentionPolicy", rule, "pushedWithin: 90 days", ""},
		{"RetentionPolicy", rule, "pushedwithin: 30d", "Property pushedwithin is not allowed"},
		{"RetentionPolicy", rule, "pushedWithin: 3 months", "Expected a duration"},
		{"RetentionPolicy", rule, "mostRecentlyPushedCount: 0", "Value is below the minimum of 1"},
		{"Upstream", "%s", "link: {monthlyBytes: 5 GB, windows: [{days: Mon-Fri, from: '6:00', to: '9:00'}]}", ""},
		{"Upstream", "%s", "ofline: true", "Property ofline is not allowed"},
		{"Upstream", "%s", "link: {whenSpent: Stop}", "Value is not accepted"},
	} {
		file := b.write(fmt.Sprintf("registry/%d.yaml", i), fmt.Sprintf(
			"%s\napiVersion: skerry.dev/v1\nkind: %s\nmetadata: {name: cluster}\nspec: {%s}\n",
			comment, c.kind, fmt.Sprintf(c.spec, c.fields)))
		files = append(files, file)
		if c.mark != "" {
			wanted = append(wanted, file+":5: "+c.mark)
		}
	}
	out := b.run("node", append([]string{"diagnose.mjs"}, files...)...)
	marks := strings.Split(out, "\n")
	if len(marks) != len(wanted) {
		t.Fatalf("want %d marks:\n%s", len(wanted), out)
	}
	for i, want := range wanted {
		if !strings.HasPrefix(marks[i], want) {
			t.Errorf("got %s, want %s", marks[i], want)
		}
	}
}

func TestAGeneratedClientWorks(t *testing.T) {
	t.Parallel()
	b := newNodeJSBox(t, "client.mts")
	_, _, document := b.Do(http.MethodGet, "/apis/skerry.dev/v1/openapi", nil, nil)
	b.run("openapi-typescript", b.write("openapi.json", string(document)), "--output", "api.ts")
	b.run("tsc", "--strict", "--skipLibCheck", "--module", "nodenext", "--target", "es2022", "client.mts")
	const want = "synced true\nlisted Nothing\ngranted 2\nwithout expires 400\nwithout target 400\nwithout images 200 400"
	if got := b.run("node", "client.mjs", b.URL, b.credentials()); got != want {
		t.Errorf("got:\n%s\nwant:\n%s", got, want)
	}
}
