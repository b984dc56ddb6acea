package backup

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"testing"
)

func TestOverlappingBackupsIntoOneArchiveDoNotMix(t *testing.T) {
	t.Parallel()
	for _, second := range []error{nil, io.ErrUnexpectedEOF} {
		dir := t.TempDir()
		file := filepath.Join(dir, "site.tar")
		for _, suffix := range []string{".part", ".0123456789abcdef.part", ".mine.part"} {
			ok(t, os.WriteFile(file+suffix, nil, 0o600))
		}
		_, err := SaveArchive(file, func(w io.Writer) error {
			must(io.WriteString(w, "the first"))
			_, err := SaveArchive(file, func(w io.Writer) error {
				must(io.WriteString(w, "other"))
				return second
			})
			if !errors.Is(err, second) {
				t.Errorf("the second backup: got %v, want %v", err, second)
			}
			_, err = io.WriteString(w, " backup")
			return err
		})
		ok(t, err)
		if got := string(must(os.ReadFile(file))); got != "the first backup" {
			t.Errorf("the archive has %q", got)
		}
		if left := must(os.ReadDir(dir)); len(left) != 2 || left[1].Name() != "site.tar.mine.part" {
			t.Errorf("the directory has %v, want the archive and the user's file", left)
		}
	}
}
