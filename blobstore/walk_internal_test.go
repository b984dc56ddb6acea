package blobstore

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/opencontainers/go-digest"
)

// storeWithFiles returns a store with n blobs, and their sorted digests.
func storeWithFiles(t *testing.T, n int) (s *Store, all []digest.Digest) {
	t.Helper()
	s, err := Open(Config{Dir: filepath.Join(t.TempDir(), "store"), Reserve: -1})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.Close() })

	for i := range n {
		d := digest.FromString(fmt.Sprint(i))
		if i%2 == 0 { // a directory that needs several reads
			d = digest.Digest("sha256:00" + d.Encoded()[2:])
		}
		file := s.os.path(blobName{d.Algorithm(), d.Encoded()}.path())
		if err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o700), os.WriteFile(file, nil, 0o600)); err != nil {
			t.Fatal(err)
		}
		all = append(all, d)
	}
	slices.Sort(all)
	return s, all
}

func TestAWalkVisitsEachBatchInTheOrderOfItsInodes(t *testing.T) {
	s, all := storeWithFiles(t, 500)
	for _, batch := range []int{1, 7, 250, walkBatch} {
		var visited []digest.Digest
		for info, err := range s.walk(batch) {
			if err != nil {
				t.Fatal(err)
			}
			visited = append(visited, info.Digest)
		}

		for part := range slices.Chunk(visited, batch) {
			var inodes []uint64
			for _, d := range part {
				st, err := s.stat(blobName{d.Algorithm(), d.Encoded()}.path())
				if err != nil {
					t.Fatal(err)
				}
				inodes = append(inodes, st.Ino)
			}
			if !slices.IsSorted(inodes) {
				t.Fatalf("a batch of %d has the inodes %d", batch, inodes)
			}
			slices.Sort(part)
		}
		if !slices.Equal(visited, all) {
			t.Errorf("batches of %d have other blobs than the sorted list: %d of %d", batch, len(visited), len(all))
		}
	}
}

func TestAWalkNoticesADiskThatGoesAfterTheListing(t *testing.T) {
	s, _ := storeWithFiles(t, 3)
	var last error
	for _, err := range s.Unsorted(t.Context()) {
		if err == nil {
			err = os.Rename(s.os.dir, s.os.dir+".moved")
		}
		last = err
	}
	if !errors.Is(last, ErrDisk) {
		t.Errorf("the walk ends with %v, want ErrDisk", last)
	}
}
