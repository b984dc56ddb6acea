package archive_test

import (
	"archive/tar"
	"bufio"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/airgap/archive"
)

// Files that belong to no image must not take memory in proportion to their number.
func TestManyFilesTakeLittleMemory(t *testing.T) {
	file := filepath.Join(t.TempDir(), "many.tar")
	f := must(os.Create(file))(t)
	b := bufio.NewWriter(f)
	w := tar.NewWriter(b)
	const files = 300_000
	for i := range files {
		if err := w.WriteHeader(&tar.Header{Name: fmt.Sprint("f/", i), Typeflag: tar.TypeReg}); err != nil {
			t.Fatal(err)
		}
	}
	layers := "docker/registry/v2/repositories/team/app/_layers/sha256/" + strings.Repeat("0", 56)
	for i := range files / 10 {
		if err := w.WriteHeader(&tar.Header{Name: fmt.Sprintf("%s%08x/link", layers, i)}); err != nil {
			t.Fatal(err)
		}
	}
	if err := errors.Join(w.Close(), b.Flush(), f.Close()); err != nil {
		t.Fatal(err)
	}
	defer debug.SetGCPercent(debug.SetGCPercent(100))
	debug.FreeOSMemory()
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	if _, err := archive.Open(file); err == nil {
		t.Error("there is an image in empty files")
	}
	runtime.ReadMemStats(&after)
	if held := int64(after.HeapSys-after.HeapReleased) - int64(before.HeapSys-before.HeapReleased); held > 100<<20 {
		t.Errorf("%d MiB were taken for %d empty files", held>>20, files)
	}
}
