package trust_test

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/trust"
)

// What cosign left in a registry is in testdata; make.sh there says how.
func TestCosignsSignatures(t *testing.T) {
	read := func(name string) []byte {
		b, err := os.ReadFile("testdata/" + name)
		if err != nil {
			t.Fatal(err)
		}
		return b
	}
	d := digest.Digest(strings.TrimSpace(string(read("image"))))
	by := map[string]string{
		"key":  fmt.Sprintf(`"keyData": %q`, encoded(string(read("cosign.pub")))),
		"none": fmt.Sprintf(`"keyData": %q`, encoded(newSigner(t).public())),
		"pki":  fmt.Sprintf(`"pki": {"caRootsData": %q, "subjectEmail": "ci@example.org"}`, encoded(string(read("ca.pem")))),
	}
	at := time.Date(2027, 6, 1, 0, 0, 0, 0, time.UTC)
	for _, c := range []struct{ file, by, why string }{
		{"cosign2", "key", ""},
		{"cosign2", "none", "not by a key that is accepted"},
		{"cosign2-certificate", "pki", ""},
		{"cosign2-certificate", "key", "not by a key that is accepted"},
		{"cosign3", "key", ""},
		{"cosign3", "none", "not by a key that is accepted"},
		{"cosign3", "pki", "not a certificate"},
	} {
		t.Run(c.file+" by "+c.by, func(t *testing.T) {
			manifest := read(c.file + ".json")
			tag := ""
			if c.file != "cosign3" {
				tag = trust.Tag(d)
			}
			if !trust.Attached(tag, manifest) {
				t.Error("it is taken for an image")
			}
			all, err := trust.Read(manifest, func(ocispec.Descriptor) ([]byte, error) { return read(c.file), nil })
			if err != nil || len(all) != 1 {
				t.Fatalf("%d signatures (%v)", len(all), err)
			}
			p := parse(t, `{"default": [{"type": "sigstoreSigned", "signedIdentity": {"type": "matchRepository"}, `+
				by[c.by]+`}]}`)
			_, err = p.Check(trust.Image{Repository: "127.0.0.1:5977/team/app", Digest: d}, all, at)
			wantRefused(t, err, c.why)
			if c.why == "" {
				_, err = p.Check(trust.Image{Repository: "127.0.0.1:5977/team/app", Digest: image}, all, at)
				wantRefused(t, err, "does not match")
			}
		})
	}
}

func TestWhatOnlyBelongsToAnImage(t *testing.T) {
	some := `"digest": "` + digest.FromString("some").String() + `"`
	subject := `"subject": {` + some + `}, `
	runs := `"config": {"mediaType": "application/vnd.oci.image.config.v1+json", ` + some + `}`
	layer := func(mediaType string) string { return `, "layers": [{"mediaType": "` + mediaType + `", ` + some + `}]` }
	plain := `"config": {"mediaType": "text/plain", ` + some + `}`
	for _, c := range []struct {
		tag, manifest string
		want          bool
	}{
		{"", subject + plain, true},
		{"", subject + runs, false},
		{"", plain, false},
		{"", subject + runs + `, "Config": {"mediaType": "text/plain"}`, false}, // it runs for an exact parser
		{"", subject + `"manifests": []`, false},
		{"latest", subject + plain, false},
		{"sha256-short.sig", plain, false},
		{trust.Tag(image), runs + layer("application/vnd.dev.cosign.simplesigning.v1+json"), true},
		{trust.Tag(image), runs + layer("text/spdx"), true},
		{trust.Tag(image), runs + layer("application/vnd.oci.image.layer.v1.tar+gzip"), false},
		{trust.Tag(image), runs + layer("application/vnd.oci.image.layer.v1.tar+json"), false},
		{trust.Tag(image), runs + layer("application/octet-stream"), false},
		{trust.Tag(image), `"manifests": [{` + some + `}]`, false},
		{strings.TrimSuffix(trust.Tag(image), ".sig"), runs, false},
	} {
		if got := trust.Attached(c.tag, []byte("{"+c.manifest+"}")); got != c.want {
			t.Errorf("%s %s: %v", c.tag, c.manifest, got)
		}
	}
}
