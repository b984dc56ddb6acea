package backup_test

import (
	"archive/tar"
	"bytes"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/appliance/storage/backup"
)

// archiveOf returns an archive with members, each given by its name and its content.
func archiveOf(members ...string) (*bytes.Reader, error) {
	var b bytes.Buffer
	tw := tar.NewWriter(&b)
	for i := 0; i < len(members); i += 2 {
		if err := tw.WriteHeader(&tar.Header{Name: members[i], Size: int64(len(members[i+1]))}); err != nil {
			return nil, err
		}
		if _, err := tw.Write([]byte(members[i+1])); err != nil {
			return nil, err
		}
	}
	err := tw.Close()
	return bytes.NewReader(b.Bytes()), err
}

func TestTheHeadOfAnArchiveIsLimited(t *testing.T) {
	t.Parallel()
	archive, err := archiveOf("skerry-backup.json", `{"node": "`+strings.Repeat("x", 1<<20)+`"}`)
	if err != nil {
		t.Fatal(err)
	}
	data := filepath.Join(t.TempDir(), "data")
	_, err = backup.Restore(t.Context(), data, backup.Options{}, archive, slog.New(slog.DiscardHandler))
	if !errors.Is(err, plain.ErrLimit) {
		t.Errorf("got %.200v", err)
	}
}

// An archive without metadata is refused, and leaves no file behind, whatever its member is called.
func FuzzRestore(f *testing.F) {
	for _, name := range []string{"tls/../../../x", "blobs/sha256/00", "blobs/", "meta.db", "complete.json", "../x"} {
		f.Add(name, "{}")
	}
	f.Fuzz(func(t *testing.T, name, content string) {
		archive, err := archiveOf("skerry-backup.json", `{"format": 1}`, name, content, "complete.json", "{}")
		if err != nil {
			return
		}
		dir := t.TempDir()
		_, err = backup.Restore(t.Context(), filepath.Join(dir, "data"), backup.Options{}, archive,
			slog.New(slog.DiscardHandler))
		if left, _ := os.ReadDir(dir); err == nil || len(left) > 0 {
			t.Errorf("the error is %v, and there is %v", err, left)
		}
	})
}
