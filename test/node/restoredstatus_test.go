package node_test

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"skerry.dev/skerry/appliance"
	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/storage/backup"
	"skerry.dev/skerry/test/faketime"
)

func TestARestoredBackupIsTheLastOneIfItIsComplete(t *testing.T) {
	faketime.Parallel(t)
	const month = 30 * 24 * time.Hour
	n, dir := newNode(t), filepath.Join(t.TempDir(), "backups")
	n.push("team/app", "1", []byte("layer"))
	n.noError(n.client().NoteBackup(t.Context(), api.BackupNote{Target: "earlier", Index: 1, Seconds: month.Seconds()}))
	n.noError(backup.Init(t.Context(), dir, backup.Owner{}))
	d, err := backup.OpenDir(dir)
	n.noError(err)
	defer d.Close()
	_, err = d.Add(t.Context(), n.client().BackupChanges, 0)
	n.noError(err)
	want := func(target string, age time.Duration) {
		t.Helper()
		data := t.TempDir()
		_, err := d.Restore(t.Context(), 0, data, backup.Options{}, discardLogger())
		n.noError(err)
		n.noError(os.WriteFile(filepath.Join(data, "admin-password"), []byte(n.password), 0o600))
		s, err := start(t, appliance.Config{Data: data}).client().Status(t.Context())
		n.noError(err)
		if last := s.Backup.Last; last == nil || last.Target != target || time.Since(last.Time).Round(time.Hour) != age {
			t.Errorf("the last backup is %+v, want %s with the age %s", last, target, age)
		}
	}
	want(dir, 0)
	n.noError(os.RemoveAll(filepath.Join(dir, "blobs", "sha256")))
	want("earlier", month)
}
