package archive

import (
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/airgap/bundle"
	"skerry.dev/skerry/appliance/oci/manifest"
	"skerry.dev/skerry/appliance/oci/sqlite"
)

// quayDatabase returns the database of a mirror registry, which is a Quay with SQLite, and removes it from the tree. It
// returns nil if there is none.
func (t *tree) quayDatabase() *file {
	var names []string
	for name := range t.files {
		if path.Ext(name) == ".db" {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	for _, name := range names {
		f := t.files[name]
		is := strings.Contains(path.Base(name), "quay")
		if _, onDisk := f.from.(*directory); onDisk {
			head, _ := f.head() // an unreadable file is reported later
			is = strings.HasPrefix(string(head), sqlite.Magic)
		}
		if is {
			delete(t.files, name)
			return f
		}
	}
	return nil
}

// readQuay reads the data of a mirror registry. The manifests are in the database, and the blobs are in files named
// …/sha256/ab/abc….
func (t *tree) readQuay() (*contents, error) {
	db := t.quayDatabase()
	if db == nil {
		return nil, nil
	}
	blobs := t.quayBlobs()
	from, onDisk := db.from.(*directory)
	if !onDisk {
		return nil, fmt.Errorf("%s is a database, which cannot be read in an archive: %s", db.name, unpackFirst)
	}
	c, err := readQuay(from.path(db), blobs)
	if err != nil && len(blobs) == 0 {
		return nil, notImageListError{err}
	}
	return c, err
}

// quayBlobs returns the blobs of a mirror registry, by digest.
func (t *tree) quayBlobs() map[digest.Digest]*file {
	all := map[digest.Digest]*file{}
	for name, f := range t.files {
		dir, encoded := path.Split(name)
		shard := path.Clean(dir)
		of := digest.NewDigestFromEncoded(digest.Algorithm(path.Base(path.Dir(shard))), encoded)
		if of.Validate() == nil && strings.HasPrefix(encoded, path.Base(shard)) {
			all[of] = f
		}
	}
	return all
}

// readQuay reads the images in the database at the path db.
func readQuay(db string, blobs map[digest.Digest]*file) (*contents, error) {
	d, err := openQuayDB(db)
	if err != nil {
		return nil, err
	}
	defer d.file.Close()
	c := newContents()
	c.files = blobs
	repositories, err := d.repositories()
	if err != nil {
		return nil, err
	}
	manifests := map[any]quayManifest{} // by row ID
	var order []quayManifest
	err = d.each("manifest", []string{"id", "repository_id", "digest", "manifest_bytes"}, func(row []any) error {
		name, _ := row[2].(string)
		text, _ := row[3].(string)
		m := quayManifest{repositories[row[1]], digest.Digest(name)}
		if m.digest.Validate() == nil && text != "" { // a proxy cache has empty manifests that nobody has pulled
			manifests[row[0]] = m
			c.made[m.digest] = []byte(text)
			order = append(order, m)
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	now := time.Now().UnixMilli()
	columns := []string{"manifest_id", "name", "lifetime_end_ms", "hidden"}
	err = d.each("tag", columns, func(row []any) error {
		m := manifests[row[0]]
		if end, ends := row[2].(int64); m.repository == "" || ends && end <= now {
			return nil // an earlier state of the tag
		}
		n := bundle.Named{Repository: m.repository, Digest: m.digest}
		if row[3] != int64(1) { // a hidden tag only protects a manifest that belongs to another image
			n.Tag, _ = row[1].(string)
		}
		c.named = append(c.named, n)
		return nil
	})
	if err != nil {
		return nil, err
	}
	c.addReferrers(order)
	return c, nil
}

// A quayManifest is a manifest in a repository. repository is empty if it was deleted.
type quayManifest struct {
	repository string
	digest     digest.Digest
}

// addReferrers adds the referrers of the named images, and of the children of named indexes. Referrers have no tags of
// their own.
func (c *contents) addReferrers(all []quayManifest) {
	referrers := map[quayManifest][]quayManifest{} // by subject
	for _, m := range all {
		if refers := manifest.Stored(c.made[m.digest]); refers.Subject != nil { // invalid manifests are reported later
			subject := quayManifest{m.repository, refers.Subject.Digest}
			referrers[subject] = append(referrers[subject], m)
		}
	}
	var next []quayManifest
	for _, n := range c.named {
		next = append(next, quayManifest{n.Repository, n.Digest})
	}
	here := map[quayManifest]bool{}
	for ; len(next) > 0; next = next[1:] {
		m := next[0]
		if here[m] {
			continue
		}
		here[m] = true
		for _, r := range referrers[m] {
			c.named = append(c.named, bundle.Named{Repository: r.repository, Digest: r.digest})
			next = append(next, r)
		}
		for _, child := range manifest.Stored(c.made[m.digest]).Manifests {
			next = append(next, quayManifest{m.repository, child.Digest})
		}
	}
}

// quayDeleted is the state of a repository that is marked for deletion. Such a repository has a temporary name.
const quayDeleted = 3

// repositories returns the names of the repositories in Quay's database, by row ID.
func (d *quayDB) repositories() (map[any]string, error) {
	spaces := map[any]string{}
	names := map[any]string{}
	err := d.each("user", []string{"id", "username"}, func(row []any) error {
		spaces[row[0]], _ = row[1].(string)
		return nil
	})
	if err != nil {
		return nil, err
	}
	return names, d.each("repository", []string{"id", "namespace_user_id", "name", "state"}, func(row []any) error {
		if name, is := row[2].(string); is && spaces[row[1]] != "" && row[3] != int64(quayDeleted) {
			names[row[0]] = spaces[row[1]] + "/" + name
		}
		return nil
	})
}
