package airgap_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/openshift/release/releasetest"
)

// A history has what a site has received so far.
type history struct {
	*site
	releases map[string]releasetest.Release // those that the site keeps
	crossed  map[digest.Digest]bool         // the layers
}

// beginWithOCMirror pushes a release and a catalog under the names of oc-mirror.
func (h history) beginWithOCMirror() {
	push := func(repository, tag string, image releasetest.Image) {
		h.push(repository, tag, image)
		h.crossed[layerOf(image)] = true
	}
	r, _ := h.publishRelease(releasetest.Spec{Version: "4.20.0"})
	h.releases["4.20.0"] = r
	push("openshift/release-images", "4.20.0-x86_64", r.Image)
	for i, component := range r.Components {
		push("openshift/release", fmt.Sprint("4.20.0-x86_64-part", i), component)
	}
	push("storage/bundle", "sha256-"+h.operator("storage", 0).Digest.Encoded(), h.operator("storage", 0))
	push(index, "v4.20", h.publishCatalog(0, "storage"))
}

func layerOf(image releasetest.Image) digest.Digest { return digest.FromBytes(image.Blobs[1]) }

// wantOnlyNewLayers checks that a bundle has the layers of exactly those images that have not crossed the gap yet.
func (h history) wantOnlyNewLayers(bundle string, images []releasetest.Image) {
	h.t.Helper()
	contents, err := os.ReadFile(filepath.Join(bundle, "bundle.json"))
	h.noError(err)
	for _, image := range images {
		d := layerOf(image)
		if carried := strings.Contains(string(contents), d.String()); carried == h.crossed[d] {
			h.t.Errorf("layer %s: carried now %t, and before %t", d, carried, h.crossed[d])
		}
		h.crossed[d] = true
	}
}

// wantReleases pulls all releases, on a cluster that still has the rules of oc-mirror for them.
func (h history) wantReleases(c cluster) {
	h.t.Helper()
	for _, source := range []string{releasetest.Repository, releasetest.ComponentRepository} {
		c.mirrors[source] = append(c.mirrors[source], "old.test/openshift/release")
	}
	for _, r := range h.releases {
		c.wantPull(releasetest.Repository + "@" + r.Digest.String())
		for _, component := range r.Components {
			c.wantPull(releasetest.ComponentRepository + "@" + component.Digest.String())
		}
	}
}

func TestSixMonthsAfterOCMirror(t *testing.T) {
	h := history{newSite(t), map[string]releasetest.Release{}, map[digest.Digest]bool{}}
	h.beginWithOCMirror()
	c := h.configure()
	h.wantReleases(c)
	c.wantOffer(sourceName, "storage")
	h.wantText(c.notes, "then delete the old sets") // so the cluster has no old rules for operators

	for i, month := range []struct {
		release, dropped string
		patch            int
		packages         []string
	}{
		{"4.20.0", "", 0, []string{"storage"}},
		{"4.20.1", "", 1, []string{"logging", "storage"}},
		{"4.20.1", "", 1, []string{"logging", "storage"}},
		{"4.20.2", "4.20.0", 2, []string{"logging", "mesh", "storage"}},
		{"4.20.3", "4.20.1", 3, []string{"mesh", "storage"}},
		{"4.20.2", "4.20.3", 4, []string{"mesh"}},
	} {
		t.Log("month", i+1)
		r, platform := h.publishRelease(releasetest.Spec{Version: month.release})
		h.releases[month.release] = r
		images := append([]releasetest.Image{r.Image}, r.Components...)
		images = append(images, h.publishCatalog(month.patch, "logging", "mesh", "storage", "unused"))
		var entries []string
		oldest := max(month.patch-1, 0)
		for _, name := range month.packages {
			entries = append(entries, fmt.Sprintf("packages: [{name: %s, minVersion: 1.0.%d}]", name, oldest))
			for patch := oldest; patch <= month.patch; patch++ {
				images = append(images, h.operator(name, patch))
			}
		}
		bundle := h.create(platform + ", " + operators(entries...))
		h.wantOnlyNewLayers(bundle, images)
		h.prune()
		h.run("bundle", "load", bundle)
		if month.dropped != "" {
			h.run("rm", releasetest.Repository+":"+month.dropped+"-x86_64")
			delete(h.releases, month.dropped)
		}
		h.prune("--held")

		before := c.mirrorSets
		c = h.configure()
		if i > 0 && c.mirrorSets != before {
			t.Errorf("the mirror sets have changed from\n%s\nto\n%s", before, c.mirrorSets)
		}
		h.wantReleases(c)
		offered := c.wantOffer(sourceName, month.packages...)
		h.wantText(fmt.Sprint(offered), h.operator(month.packages[0], month.patch).Digest.String())
	}
}
