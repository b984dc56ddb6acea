package backup

import (
	"errors"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"

	"github.com/opencontainers/go-digest"
)

// blobPath returns the name of the file of a valid digest.
func blobPath(d digest.Digest) string { return shardPath(d) + "/" + d.Encoded() }

// shardPath returns the directory of that file.
func shardPath(d digest.Digest) string {
	return dirBlobs + "/" + d.Algorithm().String() + "/" + d.Encoded()[:2]
}

// damagedPath returns the name of the file that marks a blob as damaged.
func damagedPath(d digest.Digest) string { return path.Join(dirDamaged, fileNameOf(d)) }

// fileNameOf returns a digest without its colon, which some file systems reject.
func fileNameOf(d digest.Digest) string { return strings.Replace(d.String(), ":", "-", 1) }

// parseFileName is the inverse of fileNameOf.
func parseFileName(name string) (d digest.Digest, valid bool) {
	d = digest.Digest(strings.Replace(name, "-", ":", 1))
	return d, d.Validate() == nil
}

// marks returns the blobs that a check has marked as damaged.
func (d *Dir) marks() (map[digest.Digest]bool, error) {
	marked := map[digest.Digest]bool{}
	files, err := d.entries(dirDamaged)
	for _, e := range files {
		if blob, valid := parseFileName(e.Name()); valid {
			marked[blob] = true
		}
	}
	return marked, err
}

// goodBlobs returns the blobs in the directory that are not marked.
func (d *Dir) goodBlobs() (*blobSet, error) {
	marked, err := d.marks()
	if err != nil {
		return nil, err
	}

	good := d.newSet()
	isMarked := func(blob digest.Digest) bool { return marked[blob] }
	return good, d.eachBlob(isMarked, func(blob digest.Digest, size int64) error {
		good.add(blob, size)
		return nil
	})
}

// eachBlob visits the blobs in the directory by digest, without reading them. It does not ask for the size of a blob
// that is skipped. It ignores files that are not named as blobs are. It may run beside other methods of d.
func (d *Dir) eachBlob(skip func(digest.Digest) bool, visit visitor) error {
	return fs.WalkDir(d.root.FS(), dirBlobs, func(name string, e fs.DirEntry, err error) error {
		if errors.Is(err, fs.ErrNotExist) {
			return nil // an object store drops a directory with its last file
		}
		if err != nil {
			return err
		}

		if isShard := e.IsDir() && strings.Count(name, "/") == 2; !isShard {
			return nil
		}
		if err := eachInShard(d.root, name, skip, visit); err != nil {
			return err
		}
		return fs.SkipDir
	})
}

func eachInShard(root *os.Root, shard string, skip func(digest.Digest) bool, visit visitor) error {
	in := folder{root: root}
	defer in.leave()
	names, err := in.list(shard)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	slices.Sort(names)

	algorithm := path.Base(path.Dir(shard))
	for _, name := range names {
		blob := digest.Digest(algorithm + ":" + name)
		if !validDigest(blob) || shardPath(blob) != shard || skip(blob) {
			continue
		}

		size, err := in.size(blobPath(blob))
		if errors.Is(err, fs.ErrNotExist) {
			continue // a running backup may have removed it
		}
		if err != nil {
			return err
		}
		if err := visit(blob, size); err != nil {
			return err
		}
	}
	return nil
}
