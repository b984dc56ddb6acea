//go:build bench

package appliance

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/auth"
)

// BenchmarkUnchangedSync measures the server's part of a sync that changes nothing: from the body of the request to the
// body of the response. Half of the objects are views.
func BenchmarkUnchangedSync(b *testing.B) {
	for _, objects := range []int{500, 5000} {
		b.Run(fmt.Sprint(objects), func(b *testing.B) {
			a := idleNode(b)
			handler := api.Handler(api.Config{
				Operator: a.operator(), Log: a.log, Audit: a.access.RecordLocal,
				Admit: func(*http.Request) (string, error) { return auth.ActorLocal, nil },
			})
			body, err := json.Marshal(api.SyncRequest{Set: "main", Prune: true, Documents: mixedDocuments(objects)})
			if err != nil {
				b.Fatal(err)
			}
			sync := func(want string) {
				w := httptest.NewRecorder()
				handler.ServeHTTP(w, httptest.NewRequest("POST", api.Prefix+"/objects/sync", bytes.NewReader(body)))
				if text := w.Body.String(); strings.Count(text, `"result":"`+want+`"`) != objects {
					b.Fatalf("not all objects are %s: %s", want, text[max(0, len(text)-1000):])
				}
			}
			sync(api.ResultCreated)
			before := cpuTime(b)
			for b.Loop() {
				sync(api.ResultUnchanged)
			}
			b.ReportMetric(float64(cpuTime(b)-before)/float64(b.N), "cpu-ns/op")
		})
	}
}

func mixedDocuments(objects int) (docs []api.Document) {
	for i := 0; len(docs) < objects; i++ {
		_, password := auth.NewSecret()
		_, token := auth.NewToken()
		for _, o := range [][3]string{
			{"access.skerry.dev/v1", "User", `"spec": {"passwordHash": "` + password + `", "groups": ["NAME"]}`},
			{"access.skerry.dev/v1", "Token", `"spec": {"secretHash": "` + token + `", "expires": "never"}`},
			{"access.skerry.dev/v1", "Namespace", `"spec": {"title": "NAME"}`},
			{"access.skerry.dev/v1", "TagRule", `"spec": {"repositories": ["NAME/*"], "tags": "v*"}`},
			{"access.skerry.dev/v1", "RoleBinding", `"spec": {"role": "registry-editor", "repositories": ["NAME"], ` +
				`"subject": {"kind": "Token", "name": "NAME"}}`},
			{"skerry.dev/v1", "Upstream", `"spec": {"registry": "NAME.invalid", "offline": true}`},
			{"skerry.dev/v1", "ResourceQuota", `"spec": {"namespace": "NAME", "hard": {"storage": "10Gi"}}`},
			{"skerry.dev/v1", "Site", `"spec": {"every": "1m"}`},
			{"v1", "Secret", `"stringData": {"key": "NAME"}`},
			{"v1", "ConfigMap", `"data": {"key": "NAME"}`},
		} {
			doc := fmt.Sprintf(`{"apiVersion": %q, "kind": %q, "metadata": {"name": "NAME"}, %s}`, o[0], o[1], o[2])
			docs = append(docs, api.Document{Object: []byte(strings.ReplaceAll(doc, "NAME", fmt.Sprint("o", i)))})
		}
	}
	return docs
}
