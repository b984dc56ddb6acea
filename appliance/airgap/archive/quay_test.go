package archive_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/airgap/archive"
	"skerry.dev/skerry/test/rounds"
)

// mirrorRegistry writes the data of a mirror registry, with the images that testdata/quay.py describes.
func mirrorRegistry(t *testing.T) (dir, db string) {
	t.Helper()
	dir = t.TempDir()
	text, err := os.ReadFile("testdata/quay.db")
	if err != nil {
		t.Fatal(err)
	}
	write(t, dir, "sqlite-storage/quay_sqlite.db", string(text))
	blobs := []string{"{}"}
	for n := range 31 {
		blobs = append(blobs, fmt.Sprint("layer ", n))
	}
	for _, text := range blobs {
		name := digest.FromString(text).Encoded()
		write(t, dir, "quay-storage/sha256/"+name[:2]+"/"+name, text)
	}
	return dir, filepath.Join(dir, "sqlite-storage", "quay_sqlite.db")
}

func TestDataOfAMirrorRegistry(t *testing.T) {
	dir, _ := mirrorRegistry(t)
	names := found(t, dir) // also reads the blobs
	if len(names) != 29+2 {
		t.Errorf("found %d images, want 29, and two that refer to one", len(names))
	}
	for n := 3; n <= 30; n++ {
		if names[fmt.Sprint("init/openshift/release:v", n)] == "" {
			t.Errorf("v%d is missing", n)
		}
	}
	for name := range names {
		if !strings.HasPrefix(name, "init/openshift/release") {
			t.Errorf("%s was deleted", name)
		}
		if strings.HasSuffix(name, ":v1") || strings.HasSuffix(name, ":v2") {
			t.Errorf("%s has ended, or is hidden", name)
		}
	}
}

// A database with changes in its write-ahead log is refused, because images would be missing. A damaged database must
// not cause a panic.
func TestADatabaseThatCannotBeRead(t *testing.T) {
	dir, db := mirrorRegistry(t)
	write(t, dir, "sqlite-storage/quay_sqlite.db-wal", "changes")
	if _, err := archive.Open(dir); err == nil || !strings.Contains(err.Error(), "stop the registry") {
		t.Errorf("opened with changes beside it: %v", err)
	}
	if err := os.Remove(db + "-wal"); err != nil {
		t.Fatal(err)
	}
	whole, err := os.ReadFile(db)
	if err != nil {
		t.Fatal(err)
	}
	for at := 0; at < len(whole); at += rounds.Of(401, 41) {
		text := append([]byte(nil), whole...)
		for i := at; i < min(at+3, len(text)); i++ {
			text[i] ^= 0xff
		}
		if err := os.WriteFile(db, text, 0o600); err != nil {
			t.Fatal(err)
		}
		if a, err := archive.Open(dir); err == nil {
			_ = a.Close()
		}
	}
}
