package trust_test

import (
	"os"
	"testing"
	"time"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/trust"
)

// No changed signature admits an image that the key has not signed.
func FuzzRead(f *testing.F) {
	read := func(name string) []byte {
		text, err := os.ReadFile("testdata/" + name)
		if err != nil {
			f.Fatal(err)
		}
		return text
	}
	for _, name := range []string{"cosign2", "cosign2-certificate", "cosign3"} {
		f.Add(read(name+".json"), read(name))
	}
	key := read("cosign.pub")
	p, err := trust.Parse([]byte(`{"default": [{"type": "sigstoreSigned", "keyPath": "key",
		"signedIdentity": {"type": "matchRepository"}}]}`), func(string) ([]byte, error) { return key, nil })
	if err != nil {
		f.Fatal(err)
	}
	f.Fuzz(func(t *testing.T, manifest, blob []byte) {
		all, _ := trust.Read(manifest, func(ocispec.Descriptor) ([]byte, error) { return blob, nil })
		image := trust.Image{Repository: "up.test/app", Digest: digest.FromString("not signed")}
		if _, err := p.Check(image, all, time.Time{}); !trust.Refused(err) {
			t.Errorf("the image is not refused: %v", err)
		}
	})
}
