package components

import (
	"bytes"
	"path/filepath"
	"testing"
)

func TestOnlyALargeDatabaseNeedsTheDisk(t *testing.T) {
	for size, dir := range map[int]string{
		spoolMemoryMax: filepath.Join(t.TempDir(), "missing"), spoolMemoryMax + 1: t.TempDir(),
	} {
		s := &spool{dir: dir}
		defer s.close()
		for _, part := range [][]byte{[]byte("a"), bytes.Repeat([]byte("b"), size-2), []byte("c")} {
			if _, err := s.Write(part); err != nil {
				t.Fatal(err)
			}
		}

		got := make([]byte, size)
		if _, err := s.content().ReadAt(got, 0); err != nil || got[0] != 'a' || got[1] != 'b' || got[size-1] != 'c' {
			t.Errorf("%d bytes begin with %q and end with %q: %v", size, got[:2], got[size-1], err)
		}
	}
}
