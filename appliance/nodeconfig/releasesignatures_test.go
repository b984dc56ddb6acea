package nodeconfig_test

import (
	"fmt"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/nodeconfig"
)

func TestSignaturesOfReleasesBecomeConfigMaps(t *testing.T) {
	site := threeNodes()
	site.Releases = []nodeconfig.Release{ // one release under two tags, and one without a signature
		{Digest: "sha256:aa", Signatures: [][]byte{[]byte("two"), []byte("one")}},
		{Digest: "sha256:aa", Signatures: [][]byte{[]byte("one")}},
		{Digest: "sha256:bb"},
	}
	const want = `kind: ConfigMap
metadata:
  name: skerry-release-signatures
  namespace: openshift-config-managed
  labels:
    release.openshift.io/verification-signatures: ""
binaryData:
  sha256-aa-1: b25l
  sha256-aa-2: dHdv
---
`
	if got := string(site.Plan(nodeconfig.OpenShift).Files[0].Content); !strings.Contains(got, want) {
		t.Errorf("got:\n%s\nwant in it:\n%s", got, want)
	}

	for n := range 400 {
		site.Releases = append(site.Releases,
			nodeconfig.Release{Digest: fmt.Sprintf("sha256:%064d", n), Signatures: [][]byte{make([]byte, 900)}})
	}
	got := string(site.Plan(nodeconfig.OpenShift).Files[0].Content)
	for doc := range strings.SplitSeq(got, "---\n") {
		if len(doc) > 250_000 {
			t.Errorf("an object has %d bytes, which oc apply cannot store", len(doc))
		}
	}
	if n := strings.Count(got, "  sha256-"); n != 402 || !strings.Contains(got, "name: skerry-release-signatures-3\n") {
		t.Errorf("%d signatures, want 402 in three ConfigMaps", n)
	}
}
