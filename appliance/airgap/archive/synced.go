package archive

import (
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/airgap/bundle"
)

// skopeo sync, and skopeo copy to dir:, write these two files for an image. They also write its blobs, named by their
// digests without the algorithm, and the manifests in an index, whose names end in syncedChild.
const (
	syncedVersion  = "version"
	syncedManifest = "manifest.json"
	syncedChild    = ".manifest.json"
	syncedMagic    = "Directory Transport Version: "
)

// readSyncDirs reads such directories. Their names are the names of the images. A single directory at the top has no
// name.
func (t *tree) readSyncDirs() (*contents, error) {
	c := newContents()
	for _, name := range slices.Sorted(maps.Keys(t.files)) {
		dir, base := path.Split(name)
		if base != syncedVersion || t.files[dir+syncedManifest] == nil {
			continue
		}
		if text, err := t.read(name); err != nil || !strings.HasPrefix(string(text), syncedMagic) {
			continue // another program's file called version
		}
		text, err := t.read(dir + syncedManifest)
		n := bundle.Named{Digest: digest.FromBytes(text)}
		if err == nil && dir != "" {
			n, err = bundle.ParseName(strings.TrimPrefix(path.Clean(dir), "localhost/"))
			n.Digest = digest.FromBytes(text)
		}
		list := t.files[dir+syncedManifest]
		delete(t.files, dir+syncedManifest)
		if err != nil {
			c.recordUnloadable(path.Clean(dir), err)
			continue
		}
		c.files[n.Digest] = list
		if dir == "" {
			c.unnamed = append(c.unnamed, unnamedImage{Named: n, id: n.Digest})
		} else {
			c.named = append(c.named, n)
		}
	}
	if len(c.named)+len(c.unnamed) == 0 {
		return c, nil
	}
	for name, f := range t.files {
		encoded := strings.TrimSuffix(path.Base(name), syncedChild)
		if d := digest.NewDigestFromEncoded(digest.SHA256, encoded); d.Validate() == nil {
			c.files[d] = f
		}
	}
	return c, nil
}
