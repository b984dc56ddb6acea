package node_test

import (
	"encoding/json"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance"
	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/test/faketime"
)

// Each of these requests has a status below 300.
func TestOnlyWhatWasDoneIsRecordedAsDone(t *testing.T) {
	faketime.Parallel(t)
	audit := filepath.Join(t.TempDir(), "audit.log")
	n := start(t, appliance.Config{Data: t.TempDir(), AuditLog: audit})
	n.push("team/app", "v1", []byte("an image"))
	const (
		team   = "/apis/image.openshift.io/v1/namespaces/team"
		object = `"document": "{apiVersion: skerry.dev/v1, kind: Zone, metadata: {name: a}, spec: {}}"`
	)
	absent := strings.TrimPrefix(n.url, "http://") + "/team/none:1"
	n.apply("{apiVersion: config.openshift.io/v1, kind: Image, metadata: {name: cluster}, " +
		"spec: {registrySources: {allowedRegistries: [other.example]}}}")
	for _, c := range []struct{ method, path, body, want string }{
		{"POST", api.Prefix + "/collect", `{"dryRun": true}`, "dry-run"},
		{"POST", api.Prefix + "/collect", `{}`, "done"},
		{"POST", api.Prefix + "/prune", `{"dryRun": true}`, "dry-run"},
		{"POST", api.Prefix + "/objects/apply", `{"dryRun": true, ` + object + `}`, "dry-run"},
		{"POST", api.Prefix + "/mirror/plan", `{}`, "dry-run"},
		{"POST", api.Prefix + "/import", `{"source": "` + absent + `"}`, "failed"},
		{"POST", team + "/imagestreams?dryRun=All", `{"metadata": {"name": "new"}}`, "dry-run"},
		{"DELETE", team + "/imagestreams/app", `{"dryRun": ["All"]}`, "dry-run"},
		{"POST", team + "/imagestreamimports", `{"metadata": {"name": "app"}, "spec": {"import": true,
			"images": [{"from": {"kind": "DockerImage", "name": "` + absent + `"}}]}}`, "failed"},
		{"DELETE", team + "/imagestreams/app", "", "done"},
	} {
		status, answer := n.do(c.method, c.path, "application/json", []byte(c.body))
		if status >= http.StatusMultipleChoices {
			t.Fatalf("%s %s: status %d: %s", c.method, c.path, status, answer)
		}
		text, err := os.ReadFile(audit)
		if err != nil {
			t.Fatal(err)
		}
		lines := strings.Split(strings.TrimSpace(string(text)), "\n")
		var last struct{ What, Result string }
		err = json.Unmarshal([]byte(lines[len(lines)-1]), &last)
		if err != nil || last.What != c.method+" "+c.path || last.Result != c.want {
			t.Errorf("%s %s %s is recorded as %+v (%v), want %s", c.method, c.path, c.body, last, err, c.want)
		}
	}
}
