package bundle_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"strings"
	"testing"

	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/airgap/bundle"
	"skerry.dev/skerry/appliance/airgap/imageset"
	"skerry.dev/skerry/appliance/oci/ocitest"
	"skerry.dev/skerry/appliance/oci/olm"
)

// channels has the entries of the package a. The name of a bundle is its version.
type channels map[string][]olm.Entry

// line returns entries of which each replaces the one before.
func line(versions ...string) (entries []olm.Entry) {
	previous := ""
	for _, v := range versions {
		entries = append(entries, olm.Entry{Name: v, Replaces: previous})
		previous = v
	}
	return entries
}

// A gap has a vendor of operators, and a registry that gets them in bundles.
type gap struct {
	t           *testing.T
	vendor, far *site
	tag         string           // of the catalog
	prefix      string           // for loads
	imageSize   int              // of new bundle images
	images      map[string]image // by version
}

func newGap(t *testing.T) *gap {
	t.Helper()
	return &gap{t: t, vendor: newSite(t), far: newSite(t), tag: "v4.20", imageSize: 10, images: map[string]image{}}
}

func (g *gap) catalog() string { return "r.test/index:" + g.tag }

// publish pushes a catalog with the packages a and other, and the images that are not in g.images.
func (g *gap) publish(all channels) {
	g.t.Helper()
	files := map[string]string{"configs/packages.json": `{"schema":"olm.package","name":"a","defaultChannel":"stable"}
		{"schema":"olm.channel","package":"other","name":"stable","entries":[{"name":"o"}]}
		{"schema":"olm.bundle","package":"other","name":"o"}`}
	for name, entries := range all {
		text, err := json.Marshal(olm.Document{Schema: olm.SchemaChannel, Package: "a", Name: name, Entries: entries})
		g.vendor.must(err)
		files["configs/"+name+".json"] = string(text)

		for _, e := range entries {
			files["configs/"+e.Name+".json"] = fmt.Sprintf(`{"schema":"olm.bundle","package":"a","name":%q,
				"image":"r.test/a:%[1]s","properties":[{"type":"olm.package","value":{"version":%[1]q}}]}`, e.Name)
			if _, known := g.images[e.Name]; !known {
				g.images[e.Name] = g.vendor.push("a", e.Name, uint64(len(g.images)), nil, g.imageSize)
			}
		}
	}

	layer := ocitest.NewBlob(ocispec.MediaTypeImageLayer, ocitest.Tar(g.t, ocitest.Files(files)...))
	config := fmt.Sprintf(`{"architecture":"amd64","os":"linux","rootfs":{"type":"layers","diff_ids":[%q]},
		"config":{"Entrypoint":["/bin/opm"],"Labels":{%q:"/configs"}}}`, layer.Digest, olm.ConfigsLabel)
	g.vendor.put("index", g.tag, ocitest.New(ocitest.Config(config), layer))
}

func (g *gap) file(fields string) *imageset.File {
	g.t.Helper()
	f, err := imageset.Parse(fmt.Appendf(nil, "kind: ImageSetConfiguration\napiVersion: mirror.openshift.io/v2alpha1\n"+
		"mirror: {operators: [{catalog: %q, %s}]}", g.catalog(), fields))
	g.far.must(err)
	return f
}

// A trip is the result of one bundle.
type trip struct {
	added, warnings, exceeded, lacking string
	bytes                              int64
	dropped                            []bundle.Dropped
}

// carry writes an inventory, creates a bundle for it, and loads the bundle.
func (g *gap) carry(fields string) (result trip) {
	g.t.Helper()
	have, err := g.far.target().Have(g.t.Context())
	g.far.must(err)
	list := filepath.Join(g.t.TempDir(), "have.json")
	g.far.must(have.Write(list, nil))
	have, base, err := bundle.ReadHave(list, nil)
	g.far.must(err)

	c, f, dir := g.vendor.creator(), g.file(fields), g.t.TempDir()
	c.Have, f.Far, f.Catalogs = have, have.Catalogs, c.From
	c.Named = func(ctx context.Context) (bundle.ImageList, error) {
		s, err := f.Images(ctx, c.From.Files)
		g.far.must(err)
		return s.ImageList, nil
	}
	c.Advised = func(a bundle.Advice) {
		result.exceeded = strings.Join(a.Exceeded, "\n")
		result.added, result.warnings = strings.Join(a.Added, "\n"), strings.Join(a.Warnings, "\n")
	}
	x, err := c.Create(g.t.Context(), dir, bundle.Request{File: "x", PartSize: bundle.PartSizeDefault, Base: &base})
	if lacking, is := errors.AsType[*bundle.LackingError](err); is {
		result.lacking, err = strings.Join(lacking.Images, "\n"), nil
	}
	g.far.must(err)

	b, err := bundle.Open(dir, nil)
	g.far.must(err)
	report, err := bundle.Loader{To: g.far.target(), Prefix: g.prefix}.Load(g.t.Context(), b)
	g.far.must(err)
	result.bytes, result.dropped = x.Bytes(), report.Dropped
	return result
}

func (g *gap) farFiles(
	ctx context.Context, image string, _ []bundle.Platform, dir string, each func(string, io.Reader) error,
) error {
	return g.far.creator().From.Files(ctx, "/"+image, nil, dir, each)
}

// loaded returns the channels behind the gap.
func (g *gap) loaded() channels {
	g.t.Helper()
	all, err := olm.Packages(func(each func(string, io.Reader) error) error {
		return g.farFiles(g.t.Context(), g.catalog(), nil, olm.Dir, each)
	})
	g.far.must(err)
	return all["a"].Channels
}

// needs checks a file behind the gap.
func (g *gap) needs(fields string) imageset.Needs {
	g.t.Helper()
	f := g.file(fields)
	f.Record = func(ctx context.Context, image string) (olm.Record, error) {
		top, _, err := g.far.creator().From.Manifest(ctx, "/"+image)
		g.far.must(err)
		return g.far.target().Record(ctx, "r.test/index", top.Digest)
	}
	n, err := f.Needs(g.t.Context(), g.farFiles, nil)
	g.far.must(err)
	return n
}
