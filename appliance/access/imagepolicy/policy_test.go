package imagepolicy_test

import (
	"errors"
	"fmt"
	"os"
	"testing"

	"skerry.dev/skerry/appliance/access/imagepolicy"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/meta/metatest"
)

func TestAPolicyWithURIsWaitsForOlderNodes(t *testing.T) {
	ca, caErr := os.ReadFile("../../trust/testdata/ca.pem")
	key, keyErr := os.ReadFile("../../trust/testdata/cosign.pub")
	if err := errors.Join(caErr, keyErr); err != nil {
		t.Fatal(err)
	}
	store := metatest.Open(t)
	for _, c := range []struct {
		level   uint16
		subject string
		want    error
	}{
		{11, `"subjectEmail": "ci@example.org"`, nil},
		{11, `"subjectURI": "https://ci.example"`, meta.ErrLevel},
		{11, `"subjectURIRegexp": "^https://.*$"`, meta.ErrLevel},
		{12, `"subjectURI": "https://ci.example"`, nil},
	} {
		if _, err := store.PutNode(t.Context(), meta.Node{Server: "n", Name: "n", Level: c.level}, ""); err != nil {
			t.Fatal(err)
		}
		policy := `{"default": [{"type": "sigstoreSigned", "rekorPublicKeyPath": "key",
			"fulcio": {"caPath": "ca", "oidcIssuer": "https://ci.example", ` + c.subject + `}}]}`
		d, err := resource.Decode(fmt.Appendf(nil, `{"apiVersion": "v1", "kind": "ConfigMap",
			"metadata": {"name": "image-policy"}, "data": {"policy.json": %q, "ca": %q, "key": %q}}`, policy, ca, key))
		if err != nil {
			t.Fatal(err)
		}
		if err := imagepolicy.Check(store, d); !errors.Is(err, c.want) {
			t.Errorf("%s at level %d: got %v, want %v", c.subject, c.level, err, c.want)
		}
	}
}
