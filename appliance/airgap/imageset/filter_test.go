package imageset_test

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"path"
	"reflect"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/airgap/bundle"
	"skerry.dev/skerry/appliance/airgap/imageset"
	"skerry.dev/skerry/appliance/oci/ocitest"
	"skerry.dev/skerry/appliance/remote"
)

const (
	dockerManifest = "application/vnd.docker.distribution.manifest.v2+json"
	dockerLayer    = "application/vnd.docker.image.rootfs.diff.tar.gzip"
)

// catalogs is a registry in memory. All its repositories have the same content.
type catalogs struct {
	t       *testing.T
	content map[string][]byte // by digest and by tag
	from    bundle.Registries

	downloads atomic.Int32 // of layers with a catalog
}

func newCatalogs(t *testing.T) *catalogs {
	t.Helper()
	r := &catalogs{t: t, content: map[string][]byte{}}
	client, err := remote.New(remote.Config{
		Name: "test", Transport: func(string, bool, bool) (http.RoundTripper, error) { return r, nil },
	})
	r.must(err)
	r.from = bundle.Registries{Client: client}
	return r
}

func (r *catalogs) must(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

// RoundTrip answers every request without a network.
func (r *catalogs) RoundTrip(q *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	content, known := r.content[path.Base(q.URL.Path)]
	if bytes.HasPrefix(content, []byte("configs/")) {
		r.downloads.Add(1)
	}
	if known && !strings.Contains(q.URL.Path, "/referrers/") {
		w.Header().Set("Docker-Content-Digest", digest.FromBytes(content).String())
		w.Header().Set("Content-Type", ocispec.MediaTypeImageManifest)
		http.ServeContent(w, q, "", time.Time{}, bytes.NewReader(content))
	} else if q.URL.Path != "/v2/" {
		w.WriteHeader(http.StatusNotFound)
	}
	answer := w.Result()
	answer.Request = q
	return answer, nil
}

// put stores bytes, or a value as JSON.
func (r *catalogs) put(mediaType string, v any) ocispec.Descriptor {
	content, is := v.([]byte)
	if !is {
		var err error
		content, err = json.Marshal(v)
		r.must(err)
	}
	d := digest.FromBytes(content)
	r.content[d.String()] = content
	return ocispec.Descriptor{MediaType: mediaType, Digest: d, Size: int64(len(content))}
}

// push stores a catalog with files under the tag of index. It is for amd64 in Docker's format, for arm64 in OCI's
// format, and has an attestation. push returns the index and its children.
func (r *catalogs) push(files map[string]string) (ocispec.Descriptor, []ocispec.Descriptor) {
	layer := r.put(ocispec.MediaTypeImageLayer, ocitest.Tar(r.t, ocitest.Files(files)...))
	var children []ocispec.Descriptor
	for _, c := range [][3]string{
		{"linux", "amd64", dockerManifest},
		{"linux", "arm64", ocispec.MediaTypeImageManifest},
		{"unknown", "unknown", ocispec.MediaTypeImageManifest},
	} {
		config := fmt.Appendf(nil, `{"os":%q,"architecture":%q,"vendor":12345678901234567890,"history":[{}],
			"config":{"Entrypoint":["/bin/opm"],"Cmd":["serve","/configs","--cache-dir=/tmp/cache"]},
			"rootfs":{"type":"layers","diff_ids":[%q]}}`, c[0], c[1], layer.Digest)
		child := r.put(c[2], map[string]any{
			"schemaVersion": 2, "mediaType": c[2], "config": r.put(ocispec.MediaTypeImageConfig, config), "layers": []any{layer},
		})
		child.Platform = &ocispec.Platform{OS: c[0], Architecture: c[1]}
		children = append(children, child)
	}
	const list = ocispec.MediaTypeImageIndex
	top := r.put(list, map[string]any{"schemaVersion": 2, "mediaType": list, "manifests": children})
	r.content["v4.17"] = r.content[top.Digest.String()]
	return top, children
}

// resolve resolves entries of mirror.operators, and stores what was made.
func (r *catalogs) resolve(entries string, more ...string) *imageset.Set {
	r.t.Helper()
	f, err := imageset.Parse([]byte(kind + "  operators: [" + entries + "]\n  " + strings.Join(more, "\n  ")))
	r.must(err)
	f.Catalogs = r.from
	s, err := f.Images(r.t.Context(), r.from.Files)
	r.must(err)
	for _, m := range s.Made {
		for _, content := range slices.Concat(m.Manifests, m.Blobs) {
			r.put("", content)
		}
	}
	return s
}

func top(s *imageset.Set) digest.Digest {
	return digest.FromBytes(s.Made[0].Manifests[len(s.Made[0].Manifests)-1])
}

// text returns the files below /configs of the filtered catalog.
func (r *catalogs) text(s *imageset.Set) string {
	r.t.Helper()
	if len(s.Made) != 1 {
		r.t.Fatalf("%d images are made, want 1", len(s.Made))
	}
	var all strings.Builder
	r.must(r.from.Files(r.t.Context(), index+"@"+top(s).String(), nil, "configs", func(_ string, f io.Reader) error {
		_, err := io.Copy(&all, f)
		return err
	}))
	return all.String()
}

type servedEntry struct {
	Name, Replaces string
	Skips          []string
}

// served describes the filtered catalog, as "PACKAGE>DEFAULT PACKAGE/CHANNEL:ENTRY,ENTRY". It fails the test if the
// catalog breaks a rule of opm, or offers an image that the set lacks.
func (r *catalogs) served(s *imageset.Set) string {
	r.t.Helper()
	var lines []string
	needed, there := map[string]bool{}, map[string]bool{} // default channels and bundles
	text := r.text(s)
	for next := json.NewDecoder(strings.NewReader(text)); next.More(); {
		var d struct {
			Schema, Name, Package, DefaultChannel, Image string
			Entries                                      []servedEntry
		}
		r.must(next.Decode(&d))
		switch d.Schema {
		case "olm.package":
			lines, needed[d.Name+"/"+d.DefaultChannel] = append(lines, d.Name+">"+d.DefaultChannel), true
		case "olm.channel":
			var names []string
			for _, e := range d.Entries {
				names, needed[d.Package+" "+e.Name] = append(names, e.Name), true
			}
			lines, there[d.Package+"/"+d.Name] = append(lines, d.Package+"/"+d.Name+":"+strings.Join(names, ",")), true
			if n := heads(d.Entries); n != 1 {
				r.t.Errorf("channel %s has %d heads in\n%s", d.Name, n, text)
			}
		case "olm.bundle":
			if there[d.Package+" "+d.Name] = true; !needed[d.Package+" "+d.Name] || !slices.Contains(s.Images, d.Image) {
				r.t.Errorf("bundle %s is in no channel, or its image is not among %q", d.Name, s.Images)
			}
		}
	}
	for name := range needed {
		if !there[name] {
			r.t.Errorf("%s is missing in\n%s", name, text)
		}
	}
	return strings.Join(lines, " ")
}

func heads(entries []servedEntry) (n int) {
	for _, e := range entries {
		follows := func(o servedEntry) bool { return o.Replaces == e.Name || slices.Contains(o.Skips, e.Name) }
		if !slices.ContainsFunc(entries, follows) {
			n++
		}
	}
	return n
}

func twoPackages() map[string]string {
	return map[string]string{
		"configs/a/x.json": operatorPackage("a", "stable: 1.0.0 1.1.0<1.0.0 1.2.0<1.1.0", "fast: 1.2.0 2.0.0<1.2.0"),
		"configs/b/x.json": operatorPackage("b", "stable: 3.0.0"),
	}
}

func entryOf(fields string) string { return "{catalog: " + index + ", " + fields + "}" }

func TestAFilteredCatalogOffersWhatIsSelected(t *testing.T) {
	for _, c := range []struct{ entries, want, says string }{
		{entryOf(""), "a>stable a/fast:2.0.0 a/stable:1.2.0 b>stable b/stable:3.0.0", "the vendor's signature"},
		{entryOf(packageA("maxVersion: 1.1.0")), "a>stable a/stable:1.0.0,1.1.0", ""},
		{entryOf(packageA("defaultChannel: fast, channels: [{name: fast}]")), "a>fast a/fast:2.0.0", ""},
		{entryOf("full: true, " + packageA("")), "a>stable a/fast:1.2.0,2.0.0 a/stable:1.0.0,1.1.0,1.2.0", ""},
		{entryOf(packageA("minVersion: 2.0.0, maxVersion: 2.0.0")), "a>fast a/fast:2.0.0", "has fast as the default"},
		{
			entryOf(packageA("bundles: [{name: 1.0.0}, {name: 1.2.0}]")),
			"a>stable a/fast:1.2.0 a/stable:1.2.0", "channel stable does not offer 1.0.0",
		},
		{
			entryOf(packageA("maxVersion: 1.0.0")) + "," + entryOf("packages: [{name: b}, {name: a, maxVersion: 1.1.0}]"),
			"a>stable a/stable:1.0.0,1.1.0 b>stable b/stable:3.0.0", "",
		},
	} {
		r := newCatalogs(t)
		r.push(twoPackages())
		s := r.resolve(c.entries, "additionalImages: [{name: "+index+"}]")
		if got := r.served(s); got != c.want || !strings.Contains(fmt.Sprint(s.Notes), c.says) {
			t.Errorf("%s:\ngot  %s %q\nwant %s %q", c.entries, got, s.Notes, c.want, c.says)
		}
		remark := fmt.Sprintf("filtered: %d of 2 packages", strings.Count(c.want, ">"))
		if m := s.Made[0]; m.Image != index || m.Remark != remark || slices.Contains(s.Images, index) {
			t.Errorf("%s: %s, %s, beside %q", c.entries, m.Image, m.Remark, s.Images)
		}
	}
}

func TestWholeAndBlockedCatalogsAreNotFiltered(t *testing.T) {
	r := newCatalogs(t)
	r.push(twoPackages())
	for _, entries := range []string{
		entryOf("full: true"), entryOf("full: true, packages: [{name: a}, {name: b}]"),
		entryOf(packageA("")) + "," + entryOf("full: true"),
	} {
		if s := r.resolve(entries); len(s.Made) > 0 || len(s.Notes) > 0 || s.Images[0] != index {
			t.Errorf("%s: %d made, %q, %q", entries, len(s.Made), s.Images, s.Notes)
		}
	}
	if s := r.resolve(entryOf(""), "blockedImages: [{name: index}]"); len(s.Made) > 0 || slices.Contains(s.Images, index) {
		t.Errorf("a blocked catalog: %d made, %q", len(s.Made), s.Images)
	}
}

func TestAFilteredCatalogKeepsTheFieldsOfItsDocuments(t *testing.T) {
	r := newCatalogs(t)
	r.push(map[string]string{
		"configs/b.json": operatorPackage("b", "stable: 3.0.0") +
			`{"schema":"olm.deprecations","package":"b","entries":[{"reference":{"schema":"olm.package"}}]}`,
		"configs/all.yaml": `
---
{schema: olm.package, name: ../a, defaultChannel: stable, icon: {mediatype: image/png}}
---
{schema: olm.channel, package: ../a, name: stable, entries: [{name: v1}, {name: v2, replaces: v1, skipRange: <2.0.0}]}
---
{schema: olm.bundle, package: ../a, name: v1, image: r.test/a:1}
---
{schema: olm.bundle, package: ../a, name: v2, image: r.test/a:2, properties: [{type: olm.gvk, value: {kind: Thing}}]}
---
schema: olm.deprecations
package: ../a
entries:
- {reference: {schema: olm.bundle, name: v1}, message: dropped}
- {reference: {schema: olm.channel, name: old}, message: dropped}
- {reference: {schema: olm.channel, name: stable}, message: ends soon}
---
{schema: vendor.notes, package: ../a, text: of the package}
---
{schema: vendor.notes, text: of the catalog}
---
`[1:], "configs/empty.yaml": "---\n",
	})
	s := r.resolve(entryOf("packages: [{name: ../a}]"))
	r.served(s)
	text := r.text(s)
	for _, want := range []string{
		"image/png", `"replaces":"v1"`, "skipRange", "Thing", "ends soon", "of the package", "of the catalog",
	} {
		if !strings.Contains(text, want) || strings.Contains(text, "dropped") || strings.Contains(text, `"b"`) {
			t.Fatalf("want %s, and nothing about v1, old and b, in\n%s", want, text)
		}
	}
}

func TestEveryPlatformOfACatalogIsFiltered(t *testing.T) {
	r := newCatalogs(t)
	r.push(twoPackages())
	var list ocispec.Index
	r.must(json.Unmarshal(r.content[top(r.resolve(entryOf(packageA("")))).String()], &list))
	if len(list.Manifests) != 2 {
		t.Fatalf("want two platforms without the attestation: %+v", list.Manifests)
	}
	for i, layerType := range []string{dockerLayer, ocispec.MediaTypeImageLayerGzip} {
		var m ocispec.Manifest
		var c ocispec.Image
		r.must(json.Unmarshal(r.content[list.Manifests[i].Digest.String()], &m))
		config := r.content[m.Config.Digest.String()]
		r.must(json.Unmarshal(config, &c))
		if c.Architecture != list.Manifests[i].Platform.Architecture || len(m.Layers) != 3 || len(c.History) != 3 ||
			fmt.Sprint(c.Config.Entrypoint, c.Config.Cmd) != "[/bin/opm] [serve /configs]" ||
			!bytes.Contains(config, []byte("12345678901234567890")) {
			t.Fatalf("%d layers, and the configuration %s", len(m.Layers), config)
		}
		for n, layer := range m.Layers[1:] {
			unpacked, err := gzip.NewReader(bytes.NewReader(r.content[layer.Digest.String()]))
			r.must(err)
			if d, err := digest.FromReader(unpacked); err != nil || d != c.RootFS.DiffIDs[n+1] || layer.MediaType != layerType {
				t.Errorf("layer %+v unpacks to %s, %v; the configuration is %s", layer, d, err, config)
			}
		}
	}
}

// oc image extract --path /configs/:DIR sees only the entries of a layer that are below that directory.
func TestTheOldCatalogIsAlsoHiddenFromInside(t *testing.T) {
	r := newCatalogs(t)
	r.push(twoPackages())
	unpacked, err := gzip.NewReader(bytes.NewReader(r.resolve(entryOf(packageA(""))).Made[0].Blobs[1]))
	r.must(err)
	archive := tar.NewReader(unpacked)
	for _, want := range []string{"configs/", "configs/.wh..wh..opq", "configs/a/", "configs/a/catalog.json"} {
		if head, err := archive.Next(); err != nil || head.Name != want {
			t.Fatalf("%+v, %v, want %s", head, err, want)
		}
	}
}

func TestAPlatformThatTheSourceLacksIsReported(t *testing.T) {
	r := newCatalogs(t)
	_, children := r.push(twoPackages())
	delete(r.content, children[0].Digest.String())
	s := r.resolve(entryOf(packageA("") + ", platforms: [{architecture: arm64}]"))
	creator := bundle.Creator{From: r.from, Named: func(context.Context) (bundle.ImageList, error) {
		return bundle.ImageList{Made: s.Made}, nil
	}}
	x, err := creator.Create(t.Context(), t.TempDir(), bundle.Request{File: "x", PartSize: bundle.PartSizeDefault})
	if err == nil || !strings.Contains(err.Error(), "linux/amd64") || len(x.Repositories) != 1 {
		t.Errorf("%+v, %v", x, err)
	}
}

func TestTheSameSelectionGivesTheSameCatalog(t *testing.T) {
	r := newCatalogs(t)
	r.push(twoPackages())
	entry := entryOf(packageA("minVersion: 1.1.0"))
	first := r.resolve(entry)
	synctest.Test(t, func(*testing.T) { // at another time
		if again := r.resolve(entry); top(again) != top(first) {
			t.Errorf("%s, and then %s", top(first), top(again))
		}
	})

	files := twoPackages() // the vendor changes another package, and moves this one
	r.push(map[string]string{
		"configs/z.json": files["configs/a/x.json"], "configs/c.json": operatorPackage("c", "stable: 1.0.0"),
	})
	next := r.resolve(entry)
	if top(next) == top(first) || !reflect.DeepEqual(next.Made[0].Blobs[:2], first.Made[0].Blobs[:2]) {
		t.Error("want another image with the same two layers")
	}

	r.content["v4.17"] = r.content[top(first).String()] // the source of a second gap has the filtered catalog
	if second := r.resolve(entry); len(second.Made) > 0 || second.Images[0] != index {
		t.Errorf("it is filtered again: %q", second.Notes)
	}
}

func TestACatalogWithADigestGetsATag(t *testing.T) {
	r := newCatalogs(t)
	whole, _ := r.push(twoPackages())
	repository, pin := strings.TrimSuffix(index, ":v4.17"), "@"+whole.Digest.String()
	for name, want := range map[string]string{
		repository: repository + ":filtered-" + whole.Digest.Encoded()[:12], index: index,
	} {
		s := r.resolve("{catalog: " + name + pin + ", platforms: [{architecture: arm64}]}")
		if s.Made[0].Image != want || len(s.Platforms[want]) != 1 || !slices.Contains(s.Images, repository+pin) ||
			slices.Contains(s.Images, index+pin) || !strings.Contains(fmt.Sprint(s.Notes), "give the cluster "+want) {
			t.Errorf("%s: %s, %q, %q", name, s.Made[0].Image, s.Images, s.Notes)
		}
	}
}
