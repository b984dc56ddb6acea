package bundle_test

import (
	"fmt"
	"reflect"
	"testing"

	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/airgap/bundle"
	"skerry.dev/skerry/appliance/oci/ocitest"
	"skerry.dev/skerry/appliance/oci/olm"
)

// catalogOf returns a catalog with version 1.0.PATCH of each package. It replaces only the version before it.
func catalogOf(t *testing.T, patch int, packages ...string) ocitest.Image {
	t.Helper()
	var files []ocitest.File
	for _, name := range packages {
		files = append(files, ocitest.Text("configs/"+name+".json", fmt.Sprintf(`{"schema":"olm.package","name":%[1]q}
			{"schema":"olm.channel","package":%[1]q,"name":"stable",
			"entries":[{"name":"%[1]s.v1.0.%[2]d","replaces":"%[1]s.v1.0.%[3]d"}]}
			{"schema":"olm.bundle","package":%[1]q,"name":"%[1]s.v1.0.%[2]d",
			"properties":[{"type":"olm.package","value":{"version":"1.0.%[2]d"}}]}`, name, patch, patch-1)))
	}
	config := fmt.Sprintf(`{"architecture":"amd64","os":"linux","config":{"Labels":{%q:"/configs"}}}`, olm.ConfigsLabel)
	layer := ocitest.NewBlob(ocispec.MediaTypeImageLayerGzip, ocitest.Layer(t, files...))
	return ocitest.New(ocitest.Config(config), layer)
}

func TestOnlyANewTargetIsComparedWithTheCatalogOfTheOldName(t *testing.T) {
	near, far := newSite(t), newSite(t)
	far.put("r.test/index", "v1", catalogOf(t, 1, "a", "b"))
	stranded := []bundle.Stranded{{Package: "a", Channel: "stable", Versions: []string{"1.0.1"}}}
	for month, want := range [][]bundle.Dropped{{{Catalog: "team/one:v1", Stranded: stranded}}, nil} {
		catalog := near.put("team/one", "v1", catalogOf(t, 3+month, "a"))
		record := olm.Record{Catalog: true, RenamedFrom: "r.test/index:v1"}.Manifest(catalog)
		near.put("team/one", "", ocitest.Image{
			Descriptor: ocitest.NewBlob(ocispec.MediaTypeImageManifest, record).Descriptor, Payload: record,
			Blobs: []ocitest.Blob{ocitest.Config("{}")},
		})
		dir, _ := create(t, near, request("team/one:v1"))
		b, err := bundle.Open(dir, nil)
		near.must(err)
		l := bundle.Loader{To: far.target()}
		diff, err := l.Diff(t.Context(), b)
		far.must(err)
		r, err := l.Load(t.Context(), b)
		far.must(err)
		if !reflect.DeepEqual(diff.Dropped, want) || !reflect.DeepEqual(r.Dropped, want) {
			t.Errorf("month %d: the comparison has %+v, and the load %+v, want %+v", month, diff.Dropped, r.Dropped, want)
		}
	}
}
