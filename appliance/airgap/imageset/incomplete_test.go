package imageset_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/airgap/bundle"
	"skerry.dev/skerry/appliance/airgap/imageset"
)

// image stores an image under a tag, and returns its manifest and its layer.
func (r *catalogs) image(tag string) (m, layer ocispec.Descriptor) {
	config := r.put(ocispec.MediaTypeImageConfig, ocispec.Platform{OS: "linux", Architecture: "amd64"})
	layer = r.put(ocispec.MediaTypeImageLayer, []byte(tag))
	m = r.put(ocispec.MediaTypeImageManifest, map[string]any{
		"schemaVersion": 2, "config": config, "layers": []any{layer},
	})
	r.content[tag] = r.content[m.Digest.String()]
	return m, layer
}

// create writes a bundle, and replaces the catalog in the registry with the one in the bundle.
func (r *catalogs) create(dir, entry string, more ...string) (names []string, lacking string) {
	r.t.Helper()
	creator := bundle.Creator{From: r.from, Named: func(context.Context) (bundle.ImageList, error) {
		return r.resolve(entryOf(entry), more...).ImageList, nil //nolint:contextcheck // it uses the test's context
	}}
	x, err := creator.Create(r.t.Context(), dir, bundle.Request{File: "x", PartSize: bundle.PartSizeDefault})
	left := new(bundle.LackingError)
	if !errors.As(err, &left) {
		r.must(err)
	}
	part, err := os.ReadFile(dir + "/part-0001.tar")
	r.must(err)
	for _, b := range x.Blobs {
		r.put("", part[b.Offset:][:b.Size])
	}
	for _, repository := range x.Repositories {
		for _, m := range repository.Manifests {
			if slices.Contains(m.Tags, "v4.17") {
				r.content["v4.17"] = r.content[m.Digest.String()]
			}
		}
	}
	return x.Names(), strings.Join(left.Images, "\n")
}

func TestAnOperatorWithoutOneOfItsImagesCannotBeInstalled(t *testing.T) {
	const all = "packages: [{name: a, minVersion: 1.0.0}, {name: b}]"
	for _, c := range []struct {
		operand, entry, more string
		offered, travels     bool
	}{
		{"r.test/x:good", all, "", true, true},
		{"", all + ", platforms: [{architecture: arm64}]", "", true, true},
		{"r.test/x:absent", all, "", false, false},
		{"r.test/x:absent", "", "", false, false},
		{"r.test/x:partial", all, "", false, false},
		{"r.test/x:*", all, "", false, false},
		{"/private/x:good", all, "", false, false},
		{"r.test/x:absent", "full: true", "", true, false},
		{"not a name", "full: true", "", true, false},
		{"r.test/x:lost", all, "", true, false},
		{"r.test/x:absent", all, "blockedImages: [{name: absent}]", true, true},
		{"not a name", all, "blockedImages: [{name: not}]", true, true},
	} {
		const newest = "r.test/a:1.1.0"
		r := newCatalogs(t)
		for _, tag := range []string{"1.0.0", "1.1.0", "3.0.0"} {
			r.image(tag)
		}
		good, _ := r.image("good")
		gone, _ := r.image("gone")
		_, lost := r.image("lost")
		partial := r.put("", map[string]any{
			"schemaVersion": 2, "mediaType": ocispec.MediaTypeImageIndex, "manifests": []any{good, gone},
		})
		r.content["partial"] = r.content[partial.Digest.String()]
		delete(r.content, gone.Digest.String())
		delete(r.content, lost.Digest.String())
		related := fmt.Sprintf(`%s","relatedImages":[{"image":%q}]`, newest, c.operand)
		r.push(map[string]string{
			"configs/a.json": strings.Replace(stable("1.0.0 1.1.0<1.0.0"), newest+`"`, related, 1),
			"configs/b.json": operatorPackage("b", "stable: 3.0.0"),
		})

		names, lacking := r.create(t.TempDir(), c.entry, c.more)
		if slices.Contains(names, newest) != c.travels || !slices.Contains(names, "r.test/b:3.0.0") ||
			strings.Contains(lacking, "package a: 1.1.0 cannot be installed") == c.travels {
			t.Errorf("%+v: the bundle has %q, and lacks\n%s", c, names, lacking)
		}
		text := r.text(&imageset.Set{Made: []bundle.Made{{Manifests: [][]byte{r.content["v4.17"]}}}})
		if strings.Contains(text, "1.1.0") != c.offered || !strings.Contains(text, "3.0.0") {
			t.Errorf("%+v: the catalog is\n%s", c, text)
		}
	}
}

func TestTheLayersOfACatalogAreDownloadedOnce(t *testing.T) {
	for _, entry := range []string{"full: true", packageA("")} {
		r, dir := newCatalogs(t), t.TempDir()
		r.from.Spool = bundle.SpoolIn(dir)
		r.push(twoPackages())
		r.create(dir, entry)
		if _, err := os.Stat(string(r.from.Spool)); err == nil || r.downloads.Load() != 1 {
			t.Errorf("%s: %d downloads; the spool: %v", entry, r.downloads.Load(), err)
		}
	}
}

func TestARequiredOperatorThatIsNotSelectedGetsANote(t *testing.T) {
	with := func(text, kind, value string) string {
		return strings.ReplaceAll(text, `"properties":[`, fmt.Sprintf(`"properties":[{"type":%q,"value":%s},`, kind, value))
	}
	const api, both = `{"group":"b.test","version":"v1","kind":"B"}`, "packages: [{name: a}, {name: b}]"
	b := with(operatorPackage("b", "stable: 3.1.0-7"), "olm.gvk", api)
	for _, c := range []struct{ kind, value, entry, want string }{
		{"olm.package.required", `{"packageName":"b","versionRange":">=3.0.0"}`, packageA(""), "requires package b >=3.0.0"},
		{"olm.package.required", `{"packageName":"b","versionRange":">=3.0.0 <4.0.0"}`, both, ""},
		{"olm.package.required", `{"packageName":"b","versionRange":"2.0.0"}`, both, "requires package b 2.0.0"},
		{"olm.gvk.required", api, packageA(""), "requires b.test/v1 from package b"},
		{"olm.gvk.required", api, packageA("") + "}, {catalog: r.test/other:1", ""},
		{"olm.gvk.required", `{"group":"c.test","version":"v1"}`, both, "requires an operator for c.test/v1"},
	} {
		s, err := imagesOf(t, kind+"  operators: ["+entryOf(c.entry)+"]", registry{
			index: {"configs/a.json": with(stable("1.0.0"), c.kind, c.value) + b}, "r.test/other:1": {"configs/b.json": b},
		})
		if err != nil || !strings.Contains(fmt.Sprint(s.Notes), c.want) || c.want == "" && len(s.Notes) > 0 {
			t.Errorf("%+v: %+v, %v", c, s, err)
		}
	}
}
