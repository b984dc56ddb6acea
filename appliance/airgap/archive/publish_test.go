package archive_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/airgap/archive"
	"skerry.dev/skerry/appliance/oci/manifest"
	"skerry.dev/skerry/appliance/oci/olm"
	"skerry.dev/skerry/appliance/openshift/release/releasetest"
)

// published returns the tags and the records that a load would set. names describes the digests.
func published(t *testing.T, path string, names map[digest.Digest]string) (all []string) {
	a := must(archive.Open(path))(t)
	defer a.Close()
	for _, n := range a.Recalled() {
		all = append(all, n.Tag+"="+names[n.Digest])
	}
	for _, r := range a.Repositories() {
		var record olm.Record
		for _, m := range r.Manifests {
			for _, tag := range m.Tags {
				all = append(all, tag+"="+names[m.Digest])
			}
			if doc := manifest.Stored(must(a.Document(m.Digest))(t)); doc.ArtifactType == olm.RecordType {
				record.Add(doc.Annotations)
			}
		}
		all = append(all, record.Registries...)
	}
	return append(all, a.Notes...)
}

func TestArchivesOfOCMirrorAreLoadedAsItPublishesThem(t *testing.T) {
	const data = "docker/registry/v2/"
	document := func(name string) string {
		return fmt.Sprintf(`{"schema":"olm.bundle","package":%q,"image":"%[1]s.test/bundle:1"}`, name)
	}
	images := map[string]releasetest.Image{}
	names := map[digest.Digest]string{}
	for _, name := range []string{"full", "a", "b"} {
		images[name] = releasetest.NewImage(t, "amd64", map[string]string{olm.ConfigsLabel: "/configs"},
			map[string]string{"configs/catalog.json": document(name)})
		names[images[name].Digest] = name
	}
	full := images["full"].Digest.Encoded()
	for _, c := range []struct {
		entry, tag  string
		incremental bool
		want        string
	}{
		{"index:v1, packages: [{name: a}]", "v1", false, "v1=a a.test"},
		{"index:v1, packages: [{name: b}]", "v1", false, "v1=b b.test"},
		{"index:v1, packages: [{name: b}]", "v1", true, "v1=b"},
		{"index:v1, full: true", "v1", false, "v1=full full.test"},
		{"x:v1, targetCatalog: index, targetTag: mine, packages: [{name: b}]", "mine", false, "mine=b b.test"},
		{"index@sha256:" + full + ", packages: [{name: b}]", "sha256-" + full, false, "filtered-" + full[:12] + "=b b.test"},
	} {
		dir := t.TempDir()
		store := func(repository, tag string, image releasetest.Image, withBlobs bool) {
			write(t, dir, data+"repositories/"+repository+"/_manifests/tags/"+tag+"/current/link", image.Digest.String())
			for _, b := range append(image.Blobs, image.Manifest) {
				if d := digest.FromBytes(b).Encoded(); withBlobs {
					write(t, dir, data+"blobs/sha256/"+d[:2]+"/"+d+"/data", string(b))
				}
			}
		}
		store("index", c.tag, images["full"], !c.incremental)
		for _, name := range []string{"a", "b"} {
			filter := strings.Repeat(name, 32)
			store("index", filter, images[name], !c.incremental)
			write(t, dir, "working-dir/operator-catalogs/index/"+full+"/filtered-catalogs/"+filter+"/catalog-config/"+name+
				"/catalog.json", document(name))
		}
		app := releasetest.NewImage(t, "amd64", nil, map[string]string{"app": ""})
		names[app.Digest] = "app"
		store("team/app", strings.Repeat("c", 32), app, true)
		write(t, dir, "working-dir/.history/.history-2001-01-01T00:00:00Z", "")
		write(t, dir, "isc_2002-01-01T00:00:00Z", strings.Repeat("#\n", 300)+"mirror: {operators: [{catalog: r.test/"+c.entry+
			"}], additionalImages: [{name: apps.test/team/app:"+strings.Repeat("c", 32)+"}]}")
		want := c.want + " " + strings.Repeat("c", 32) + "=app apps.test"
		_, compressed := packed(t, dir)
		for _, path := range []string{dir, compressed} {
			if got := strings.Join(published(t, path, names), " "); got != want {
				t.Errorf("%s: %s\ngot  %s\nwant %s", path, c.entry, got, want)
			}
		}
	}
}
