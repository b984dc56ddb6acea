package bundle_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/airgap/archive"
	"skerry.dev/skerry/appliance/airgap/bundle"
	"skerry.dev/skerry/appliance/oci/ocitest"
)

// twoPlatforms returns an index for amd64 and arm64, and all its blobs by name. The platforms share their first layer.
func twoPlatforms() (index digest.Digest, blobs map[string]string) {
	blobs = map[string]string{}
	layer := func(name string) ocitest.Blob {
		blobs[name] = name
		return ocitest.NewBlob(ocispec.MediaTypeImageLayer, name)
	}
	platform := func(arch string) ocitest.Image {
		config := fmt.Sprintf(`{"os":"linux","architecture":%q}`, arch)
		i := ocitest.New(ocitest.Config(config), layer("shared"), layer(arch+"-1"), layer(arch+"-2"))
		blobs[arch], blobs[arch+"-config"] = string(i.Payload), config
		return i.On(arch)
	}
	both := ocitest.Index(platform("amd64"), platform("arm64"))
	blobs["index"] = string(both.Payload)
	return both.Digest, blobs
}

func TestPlatformsThatACacheNeverFetchedAreNoDamage(t *testing.T) {
	index, blobs := twoPlatforms()
	for name, c := range map[string]struct {
		without, linked  string // names of blobs; the registry has recorded the linked one
		partial, damaged bool
	}{
		"all platforms":               {},
		"no manifest":                 {without: "arm64 arm64-config arm64-1 arm64-2", partial: true},
		"only the manifest":           {without: "arm64-config arm64-1 arm64-2", partial: true},
		"manifest and configuration":  {without: "arm64-1 arm64-2", partial: true},
		"one layer is lost":           {without: "arm64-2", damaged: true},
		"the configuration is lost":   {without: "arm64-config", damaged: true},
		"the registry had the layers": {without: "arm64-1 arm64-2", linked: "arm64-1", damaged: true},
		"no platform":                 {without: "arm64-1 arm64-2 amd64-1 amd64-2", damaged: true},
	} {
		t.Run(name, func(t *testing.T) {
			s, dir := newSite(t), t.TempDir()
			write := func(name, text string) {
				name = filepath.Join(dir, name)
				s.must(errors.Join(os.MkdirAll(filepath.Dir(name), 0o700), os.WriteFile(name, []byte(text), 0o600)))
			}
			write("repositories/app/_manifests/tags/1/current/link", index.String())
			for name, text := range blobs {
				d := digest.FromString(text)
				if !slices.Contains(strings.Fields(c.without), name) {
					write("blobs/sha256/"+d.Encoded()[:2]+"/"+d.Encoded()+"/data", text)
				} else if name == c.linked {
					write("repositories/app/_layers/sha256/"+d.Encoded()+"/link", d.String())
				}
			}
			from, err := archive.Open(dir)
			s.must(err)
			defer from.Close()
			r, err := bundle.Loader{To: s.target()}.Load(t.Context(), from)
			s.must(err)
			if (len(r.Damaged) > 0) != c.damaged || (len(r.Partial) > 0) != c.partial {
				t.Fatalf("damaged %v, partial %v", r.Damaged, r.Partial)
			}
			if !c.partial {
				return
			}
			if got := r.Partial[0].Name + ": " + r.Partial[0].String(); got !=
				"app:1: the source has only linux/amd64, not linux/arm64" {
				t.Error(got)
			}
			s.holds("app", "1", image{Digest: index})
		})
	}
}
