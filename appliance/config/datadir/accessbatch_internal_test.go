package datadir

import (
	"os"
	"path/filepath"
	"testing"
)

func TestOnlyManyFilesNeedTheirInodes(t *testing.T) {
	path := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(path, nil, 0o600); err != nil {
		t.Fatal(err)
	}

	batch := &accessBatch{found: func(string) bool { return true }}
	for _, count := range []int{1, accessBatchMax} {
		for range count {
			batch.add(path)
		}
		batch.check(t.Context())
		if listed := batch.inodes != nil; listed != (count == accessBatchMax) {
			t.Errorf("for %d files, the directory was listed again: %t", count, listed)
		}
	}
}
