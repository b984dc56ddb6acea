package archive

import (
	"maps"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/airgap/bundle"
)

// An archive of oc-mirror v2 has the data directory of a registry. It has the names of all images that were ever
// mirrored, but only the blobs that no earlier archive has. In file names, these prefixes are followed by the creation
// time of this archive and of earlier archives.
const (
	mirrorMade    = "isc_"
	mirrorHistory = mirrorWork + ".history/.history-"
	mirrorWork    = "working-dir/"
)

// mirrorDocument reports whether a file is the configuration of an archive, or the signature of a release.
func mirrorDocument(name string) bool {
	return strings.HasPrefix(path.Base(name), mirrorMade) || signed(name) != ""
}

// mirrorTimes returns when an archive of oc-mirror was made, and when the archive before it was made. made is zero if
// this is no such archive, and before is zero if it is the first. The archive is for the tags that were set between the
// two times. top is the directory of the archive in the tree.
func (t *tree) mirrorTimes(top string) (made, before time.Time) {
	for name := range t.files {
		if at := timeIn(name, top+mirrorMade); at.After(made) {
			made = at
		}
	}
	for name := range t.files { // the history may also have an entry for this archive itself
		if at := timeIn(name, top+mirrorHistory); at.After(before) && at.Before(made) {
			before = at
		}
	}
	return made, before
}

// timeIn returns the time after a prefix in the name of a file, or zero.
func timeIn(name, prefix string) time.Time {
	text, is := strings.CutPrefix(name, prefix)
	at, err := time.Parse(time.RFC3339, text)
	if !is || err != nil {
		return time.Time{}
	}
	return at
}

// readMirrorV1 reads an archive of oc-mirror v1. It has manifests in v2/NAME/manifests/, by digest and by tag, and new
// blobs in blobs/.
func (t *tree) readMirrorV1() (*contents, error) {
	c := newContents()
	for _, name := range slices.Sorted(maps.Keys(t.files)) {
		dir, last := path.Split(name)
		d := digest.Digest(last)
		if dir == "blobs/" && d.Validate() == nil {
			c.files[d] = t.files[name]
		}
		repository, is := strings.CutSuffix(strings.TrimPrefix(dir, "v2/"), "/manifests/")
		if !is || !strings.HasPrefix(dir, "v2/") {
			continue
		}
		n := bundle.Named{Repository: repository, Digest: d}
		if d.Validate() != nil {
			n.Tag = last
			text, err := t.read(name)
			if err != nil {
				c.recordUnloadable(repository+":"+last, err)
				continue
			}
			n.Digest = digest.FromBytes(text)
		}
		c.files[n.Digest] = t.files[name]
		c.named = append(c.named, n)
	}
	if c.count() > 0 { // the layouts in these directories are working copies
		t.drop("v2/", "blobs/", "catalogs/", "charts/", "oc-mirror-workspace/")
	}
	return c, nil
}
