package resource_test

import (
	"strings"
	"testing"
	"time"

	"skerry.dev/skerry/kube/resource"
)

func TestAScannerNeedsATagAndCompleteExceptions(t *testing.T) {
	const good = `apiVersion: skerry.dev/v1
kind: Scanner
metadata: {name: cluster}
spec:
  database: aquasecurity/trivy-db:2
  staleAfter: 30d
  ignore:
  - {id: CVE-1, repositories: [team/*], package: zlib, reason: unused, expires: 2027-03-31}
`
	spec, err := resource.ReadScanner(store(t, good))
	if err != nil {
		t.Fatal(err)
	}
	end := time.Date(2027, 3, 31, 0, 0, 0, 0, time.UTC)
	if entry := spec.Ignore[0]; entry.Expired(end.Add(-time.Second)) || !entry.Expired(end) {
		t.Errorf("%+v does not expire at %s", entry, end)
	}
	if spec.Stale(end.AddDate(0, 0, -29), end) || !spec.Stale(end.AddDate(0, 0, -31), end) {
		t.Errorf("staleAfter is %s", spec.StaleAfter)
	}
	for field, change := range map[string][2]string{
		"metadata.name": {"cluster", "mine"}, "database": {"db:2", "db"}, "staleAfter": {"30d", "0s"},
		"].id": {"CVE-1", "CVE-*"}, "].repositories": {"team/*", ""}, "repositories[0]": {"team/*", "Team/"},
		"].package": {"zlib", "z*"}, "].reason": {"unused", "' '"}, "].expires": {"2027-03-31", "never"},
	} {
		_, err := resource.Decode([]byte(strings.Replace(good, change[0], change[1], 1)))
		if err == nil || !strings.Contains(err.Error(), field) {
			t.Errorf("%s: %v", field, err)
		}
	}
}

func TestAnEmptyIDAcceptsNoPackage(t *testing.T) {
	for id, rejected := range map[string]bool{``: false, `"id": "",`: true, `"id": null,`: true} {
		doc := `{"apiVersion": "skerry.dev/v1", "kind": "Scanner", "metadata": {"name": "cluster"}, "spec": {` +
			`"database": "db:2", "ignore": [{` + id +
			`"package": "zlib", "repositories": ["a\/b"], "reason": "unused", "expires": "2027-03-31"}]}}`
		for _, decode := range []func([]byte) (resource.Document, error){resource.Decode, resource.DecodeJSON} {
			_, err := decode([]byte(doc))
			if (err != nil) != rejected || rejected && !strings.Contains(err.Error(), "ignore[0].id: is empty") {
				t.Errorf("with %q: %v", id, err)
			}
		}
	}
}
