package backup_test

import (
	"archive/tar"
	"bytes"
	"errors"
	"log/slog"
	"path/filepath"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/storage/backup"
)

// TestAnIncompleteArchiveSaysWhy reads an archive as a node ends it when others do not answer. The connection breaks
// within the spaces behind the reason.
func TestAnIncompleteArchiveSaysWhy(t *testing.T) {
	t.Parallel()
	var archive bytes.Buffer
	tw := tar.NewWriter(&archive)
	for _, m := range []struct{ name, content string }{
		{"skerry-backup.json", `{"format": 1}`},
		{"incomplete.json", `{"reason": "n2 does not respond"}` + strings.Repeat(" ", 5000)},
	} {
		if err := tw.WriteHeader(&tar.Header{Name: m.name, Size: int64(len(m.content)), Mode: 0o600}); err != nil {
			t.Fatal(err)
		}
		if _, err := tw.Write([]byte(m.content)); err != nil {
			t.Fatal(err)
		}
	}
	cut := archive.Bytes()[:archive.Len()-1000]
	_, inspected := backup.Inspect(bytes.NewReader(cut))
	data, log := filepath.Join(t.TempDir(), "data"), slog.New(slog.DiscardHandler)
	_, restored := backup.Restore(t.Context(), data, backup.Options{}, bytes.NewReader(cut), log)
	for _, err := range []error{inspected, restored} {
		if !errors.Is(err, backup.ErrIncomplete) || !strings.Contains(err.Error(), "n2 does not respond") {
			t.Error(err)
		}
	}
}
