package node_test

import (
	"errors"
	"io"
	"net/http"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"skerry.dev/skerry/appliance"
	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/config"
	"skerry.dev/skerry/appliance/storage/backup"
	"skerry.dev/skerry/test/faketime"
)

func TestASecondBackupReadsOnlyNewBlobs(t *testing.T) {
	faketime.Parallel(t)
	s3 := openS3(t)
	var reads atomic.Int64
	counting := faketime.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodGet && strings.Contains(r.URL.Path, "/sha256/") {
			reads.Add(1)
		}
		s3.ServeHTTP(w, r)
	}))
	atEnd(t, counting.Close)
	bucket := config.Storage{
		Kind: "s3", Bucket: "images", Endpoint: counting.URL, KeyID: "good", Key: "secret",
	}
	n := start(t, appliance.Config{Data: t.TempDir(), Storage: bucket})
	dir := t.TempDir()
	if err := backup.Init(t.Context(), dir, backup.Owner{}); err != nil {
		t.Fatal(err)
	}
	d, err := backup.OpenDir(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer d.Close()
	for _, pushed := range [][]string{{"one", "two", "three"}, {}, {"four"}} {
		for _, content := range pushed {
			n.push("team/app", content, []byte(content))
		}
		reads.Store(0)
		added, err := d.Add(t.Context(), n.client().BackupChanges, 0)
		if want := int64(len(pushed)); err != nil || reads.Load() != want || added.NewBlobs != want {
			t.Errorf("%d reads for %d new blobs: %+v, %v", reads.Load(), want, added, err)
		}
	}
	bucket.Bucket = "restored"
	r, err := d.Restore(faketime.Context(t.Context()), 0, t.TempDir(), backup.Options{Storage: bucket}, discardLogger())
	if err != nil || r.Blobs != 4 || len(s3.Blobs("restored")) != 4 {
		t.Errorf("restored %+v: %v", r, err)
	}
	var refused *api.Failure
	err = n.client().BackupChanges(t.Context(), strings.NewReader("no list\n"), io.Discard)
	if !errors.As(err, &refused) || refused.Code != http.StatusBadRequest {
		t.Errorf("a request that is no list: %v", err)
	}
}

func TestScheduledBackupsShowInStatusAndMetrics(t *testing.T) {
	faketime.Parallel(t)
	cfg := appliance.Config{Data: t.TempDir(), Backup: config.Backup{Dir: filepath.Join(t.TempDir(), "backups")}}
	n := startWithMetrics(t, cfg)
	gauge := func(name string) float64 {
		return n.scrape()["skerry_backup_"+name].GetMetric()[0].GetGauge().GetValue()
	}
	eventually(t, "the missing disk is noticed", func() bool { return gauge("failed") == 1 })
	n.wantCondition("Degraded", "True", "BackupFailed")
	if age := gauge("age_seconds"); age != -1 {
		t.Errorf("the age of no backup is %v", age)
	}
	n.stop()
	if err := backup.Init(t.Context(), cfg.Backup.Dir, backup.Owner{}); err != nil {
		t.Fatal(err)
	}
	n = startWithMetrics(t, cfg)
	eventually(t, "the backup is made", func() bool { return gauge("age_seconds") >= 0 && gauge("failed") == 0 })
	n.stop()
	n = startWithMetrics(t, appliance.Config{Data: cfg.Data})
	s, err := n.client().Status(t.Context())
	if err != nil || s.Backup.Last == nil || s.Backup.Last.Target != cfg.Backup.Dir || len(s.Backup.Problems) > 0 {
		t.Errorf("after a restart: %+v, %v", s.Backup, err)
	}
}
