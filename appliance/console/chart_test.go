package console_test

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"errors"
	"strings"
	"testing"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/oci/ocitest"
	"skerry.dev/skerry/meta"
)

// pushChart pushes a Helm chart with an archive, and returns its digest.
func (w *world) pushChart(tag meta.Tag, archive []byte) digest.Digest {
	const helm = "application/vnd.cncf.helm."
	config := ocitest.NewBlob(helm+"config.v1+json", `{"description": "<b>A shop", "appVersion": "2.14"}`)
	return w.putImage("charts/shop", tag, ocitest.New(config, ocitest.NewBlob(helm+"chart.content.v1.tar+gzip", archive)))
}

func TestAChartIsShownAsText(t *testing.T) {
	w := newWorld(t)
	var packed bytes.Buffer
	zipped := gzip.NewWriter(&packed)
	archive := tar.NewWriter(zipped)
	for _, file := range [][2]string{
		{"shop/charts/db/values.yaml", "of: a subchart"},
		{"shop/values.yaml", "replicas: 3" + strings.Repeat(" ", 256<<10)},
		{"shop/README.md", "<script>alert(1)</script>"},
	} {
		w.must(archive.WriteHeader(&tar.Header{Name: file[0], Size: int64(len(file[1]))}))
		_, err := archive.Write([]byte(file[1]))
		w.must(err)
	}
	w.must(errors.Join(archive.Close(), zipped.Close()))
	w.pushChart("1.0.0", packed.Bytes())
	w.pushChart("2.0.0", []byte("corrupt"))
	b := w.browser().signIn("root", w.account("root", true))
	_, page, _ := b.get("/console/images/charts/shop:1.0.0")
	wantText(t, page, "&lt;b&gt;A shop", "2.14", "&lt;script&gt;alert(1)", "replicas: 3", "values.yaml (truncated)")
	_, page, _ = b.get("/console/images/charts/shop:2.0.0")
	wantText(t, page, "A shop", "A part of the chart is unavailable")
}

func TestAnArtifactsPageHasNoControlCharacters(t *testing.T) {
	const hidden = "\u202e\u009b\x7f"
	w := newWorld(t)
	layer := ocitest.NewBlob("application/x-"+hidden, "content")
	layer.Annotations = map[string]string{ocispec.AnnotationTitle: "file" + hidden}
	manifest := ocispec.Manifest{ArtifactType: "application/y-" + hidden, Annotations: map[string]string{"a": hidden}}
	w.putImage("web/model", "1", ocitest.NewFrom(manifest, ocitest.NewBlob("application/json", `"`+hidden+`"`), layer))

	b := w.browser().signIn("root", w.account("root", true))
	for _, path := range []string{"/console/images/web/model:1", "/console/images/web/model", "/console/images/"} {
		_, page, _ := b.get(path)
		if i := strings.IndexAny(page, hidden); i >= 0 || !strings.Contains(page, "web/model") {
			t.Errorf("%s has %q", path, page[max(0, i-200):i+1])
		}
	}
}

func TestListsShowTypesAndFoldSignatures(t *testing.T) {
	w := newWorld(t)
	signature := "sha256-" + w.pushChart("1.0.0", []byte("one")).Encoded() + ".sig"
	w.pushChart("2.0.0", []byte("two"))
	w.push("charts/shop", signature, "amd64")
	w.push("web/shop", "1", "amd64")
	b := w.browser().signIn("root", w.account("root", true))
	_, page, _ := b.get("/console/images/")
	if chart, image := cell(page, "charts/shop", 1), cell(page, "web/shop", 1); chart != "Helm chart" || image != "Image" {
		t.Errorf("the types are %q and %q", chart, image)
	}
	_, page, _ = b.get("/console/images/charts/shop")
	wantText(t, page, "helm pull oci://registry.test/charts/shop --version 1.0.0",
		">present<", ">none<", `href="?q=sha256-"`)
	if strings.Contains(page, signature) {
		t.Error("the list has the tag of a signature")
	}
	_, page, _ = b.get("/console/images/charts/shop?q=sha256-")
	wantText(t, page, signature)
}

func TestAProblemLinksToItsPage(t *testing.T) {
	w := newWorld(t)
	w.status.Disk.Pressure = "critical"
	_, page, _ := w.browser().signIn("root", w.account("root", true)).get("/console/")
	wantText(t, page, `<a href="/console/disk/">Open Disk</a>`)
}
