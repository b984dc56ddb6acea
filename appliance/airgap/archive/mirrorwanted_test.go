package archive_test

import (
	"crypto/md5"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/airgap/archive"
	"skerry.dev/skerry/appliance/oci/olm"
	"skerry.dev/skerry/appliance/openshift/release/releasetest"
)

const (
	configFile  = "isc_2002-01-01T00:00:00Z"
	historyFile = "working-dir/.history/.history-2001-01-01T00:00:00Z"
)

// cacheName writes the name REPOSITORY:TAG into an unpacked archive of oc-mirror, and returns its file.
func cacheName(t *testing.T, dir, name string, image releasetest.Image) string {
	link := "docker/registry/v2/repositories/" + strings.Replace(name, ":", "/_manifests/tags/", 1) + "/current/link"
	write(t, dir, link, image.Digest.String())
	return filepath.Join(dir, link)
}

func cacheBlobs(t *testing.T, dir string, image releasetest.Image) {
	for _, b := range append(image.Blobs, image.Manifest) {
		d := digest.FromBytes(b).Encoded()
		write(t, dir, "docker/registry/v2/blobs/sha256/"+d[:2]+"/"+d+"/data", string(b))
	}
}

// imageOf returns an image that differs for each name.
func imageOf(t *testing.T, name string) releasetest.Image {
	return releasetest.NewImage(t, "amd64", nil, map[string]string{"name": name})
}

func TestAnArchiveOfOCMirrorNeedsAllItsParts(t *testing.T) {
	data := t.TempDir()
	cacheName(t, data, "app:1", imageOf(t, "app"))
	cacheBlobs(t, data, imageOf(t, "app"))
	first, _ := packed(t, data)
	parts := map[string][]byte{
		"mirror_000001.tar": must(os.ReadFile(first))(t),
		"mirror_000002.tar": tarOf(t, "working-dir/log", ""),
		"mirror_000003.tar": tarOf(t, configFile, ""),
	}
	for _, missing := range []string{"", "mirror_000001.tar", "mirror_000002.tar", "mirror_000003.tar"} {
		dir := t.TempDir()
		var files []string
		for name, content := range parts {
			if name != missing {
				write(t, dir, name, string(content))
				files = append(files, filepath.Join(dir, name))
			}
		}
		for _, paths := range [][]string{{dir}, files, files[:1]} {
			a, err := archive.Open(paths...)
			switch {
			case missing != "" && !strings.Contains(fmt.Sprint(err), missing+" is missing"):
				t.Errorf("%v without %s: %v", paths, missing, err)
			case missing == "" && (err != nil || a.Made().IsZero() || len(a.Flaws()) > 0 || a.Close() != nil):
				t.Errorf("%v is not read as one archive: %v", paths, err)
			}
		}
	}
}

func TestOnlyTheImagesOfTheConfigurationCanBeMissing(t *testing.T) {
	catalog := releasetest.NewImage(t, "amd64", map[string]string{olm.ConfigsLabel: "/configs"},
		map[string]string{"configs/a.json": `{"schema":"olm.bundle","package":"a","image":"r.test/a/bundle:1"}`})
	wanted := []string{"nginx:1", "a/bundle:1", "openshift/release:4.20.1-x86_64-cli", "openshift/graph-image:latest"}
	others := []string{"nginx:2", "b/bundle:1", "openshift/release:4.20.10-x86_64-cli", "openshift/release-images:4.19.0"}
	for _, lost := range append(wanted, "") {
		dir := t.TempDir()
		write(t, dir, configFile, `mirror: {platform: {graph: true, channels: [{name: stable-4.20}]},
  operators: [{catalog: "r.test/index:v1", full: true}], additionalImages: [{name: "docker.io/nginx:1"}]}`)
		cacheName(t, dir, "index:v1", catalog)
		cacheName(t, dir, "other-team/index:theirs", catalog)
		cacheBlobs(t, dir, catalog)
		for _, name := range slices.Concat(wanted, others, []string{"openshift/release-images:4.20.1-x86_64"}) {
			cacheName(t, dir, name, imageOf(t, name))
			if name != lost && !slices.Contains(others, name) {
				cacheBlobs(t, dir, imageOf(t, name))
			}
		}
		a := must(archive.Open(dir))(t)
		var reported []string
		for _, flaw := range a.Flaws() {
			reported = append(reported, flaw.Name)
		}
		if err := a.Close(); err != nil || strings.Join(reported, " ") != lost {
			t.Errorf("without %q, the archive reports %v: %v", lost, a.Flaws(), err)
		}
		write(t, dir, historyFile, "")
		if got := published(t, dir, nil); slices.Contains(got, "theirs=") || slices.Contains(got, "2=") {
			t.Errorf("the tags of another configuration are among %v", got)
		}
	}
}

func TestAnArchiveCanReturnToAnEarlierFilter(t *testing.T) {
	full := imageOf(t, "full")
	sum := func(catalog string) string {
		return fmt.Sprintf("%x", md5.Sum([]byte(`{"packages":[{"name":"a","minVersion":"0.9"}],"catalog":"`+catalog+`"}`)))
	}
	for tag, minVersion := range map[string]string{
		sum("r.test/index@" + full.Digest.String()): "0.9",
		sum("r.test/index:v1"):                      "0.9",
		strings.Repeat("1", 32):                     "1.0.0", // only the content tells
	} {
		dir := t.TempDir()
		links := []string{cacheName(t, dir, "index:v1", full)}
		names := map[digest.Digest]string{}
		for i, filter := range []string{tag, strings.Repeat("0", 32)} {
			version := fmt.Sprint(i+1, ".0.0")
			names[imageOf(t, version).Digest] = version
			links = append(links, cacheName(t, dir, "index:"+filter, imageOf(t, version)))
			write(t, dir, "working-dir/index/"+full.Digest.Encoded()+"/filtered-catalogs/"+filter+"/catalog-config/a/a.json",
				`{"schema":"olm.channel","package":"a","name":"stable","entries":[{"name":"`+version+`"}]}`)
		}
		for i, link := range links {
			if err := os.Chtimes(link, time.Time{}, time.Date(2000, 1, 1+i, 0, 0, 0, 0, time.UTC)); err != nil {
				t.Fatal(err)
			}
		}
		write(t, dir, historyFile, "")
		write(t, dir, configFile,
			`mirror: {operators: [{catalog: "r.test/index:v1", packages: [{name: a, minVersion: "`+minVersion+`"}]}]}`)
		if got := published(t, dir, names); !slices.Equal(got, []string{"v1=1.0.0"}) {
			t.Errorf("filter %s: got %v", tag, got)
		}
	}
}
