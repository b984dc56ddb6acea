package bundle

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/plain"
)

// A Volume is the storage of OpenShift's integrated registry. Like that registry, it finds content in blobs/ by digest
// alone, because promoted images and their layers have no links in repositories/.
type Volume struct{ dir string }

// OpenVolume opens the directory that contains docker/registry/v2, or one of these three directories. In a copy of a
// Swift container, they are below files.
func OpenVolume(dir string) (Volume, error) {
	for _, below := range []string{"docker/registry/v2", "files/docker/registry/v2", "registry/v2", "v2", ""} {
		v := Volume{filepath.Join(dir, below)}
		entries, err := os.ReadDir(filepath.Join(v.dir, "blobs/sha256"))
		if err != nil && !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, syscall.ENOTDIR) {
			return v, fmt.Errorf("read the volume: %w", err)
		}
		for _, e := range entries {
			if len(e.Name()) == 2 { // an OCI image layout has entire digests here
				return v, nil
			}
		}
	}
	return Volume{}, fmt.Errorf("%s is not a registry's volume: specify the directory that contains "+
		"docker/registry/v2/blobs, and unpack an archive first", dir)
}

// Document returns the verified bytes of a manifest.
func (v Volume) Document(d digest.Digest) ([]byte, error) {
	if err := d.Validate(); err != nil {
		return nil, err
	}
	f, err := os.Open(v.path(d))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, errors.New("the manifest is missing")
	} else if err != nil {
		return nil, err
	}
	defer f.Close()
	payload, err := plain.ReadAll(f, f.Name(), manifestBytesMax)
	if err == nil && d.Algorithm().FromBytes(payload) != d {
		return nil, fmt.Errorf("%s does not match its digest", f.Name())
	}
	return payload, err
}

// Open opens a blob. The caller must close it.
func (v Volume) Open(b Blob) (io.ReadCloser, error) { return os.Open(v.path(b.Digest)) }

// Sections implements [Filer].
func (v Volume) Sections(b Blob) []Section { return []Section{{Path: v.path(b.Digest), Size: b.Size}} }

// path returns the file of a blob or a manifest. The digest must be valid.
func (v Volume) path(d digest.Digest) string {
	return filepath.Join(v.dir, "blobs", d.Algorithm().String(), d.Encoded()[:2], d.Encoded(), "data")
}

// revisionsExcept returns the manifests that were pushed or pulled through, except for the known ones, whose own
// directories it does not read. It omits unreadable directories.
func (v Volume) revisionsExcept(known map[digest.Digest]bool) (all []digest.Digest) {
	top := os.DirFS(v.dir)
	repositories, _ := fs.Glob(top, "repositories/*/*") // the pattern is valid
	for _, repository := range repositories {
		revisions, _ := fs.Glob(top, repository+"/_manifests/revisions/*/*") // valid for each valid name
		for _, revision := range revisions {
			parts := strings.Split(revision, "/")
			d := digest.Digest(parts[5] + ":" + parts[6])
			if known[d] {
				continue
			}
			if _, err := fs.Stat(top, revision+"/link"); err == nil { // a deletion leaves the directory
				all = append(all, d)
			}
		}
	}
	return all
}
