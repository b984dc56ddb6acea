//go:build bench

package node_test

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"skerry.dev/skerry/appliance"
	"skerry.dev/skerry/appliance/config"
	"skerry.dev/skerry/appliance/storage/backup"
)

// BenchmarkSecondBackup measures a backup of 100,000 blobs that the directory has already. Before it, the files of all
// blobs in the registry are emptied, so a backup that read one would report it as damaged.
func BenchmarkSecondBackup(b *testing.B) {
	const blobs = 100_000
	check := func(err error) {
		if err != nil {
			b.Fatal(err)
		}
	}
	data, dir := b.TempDir(), b.TempDir()
	a, err := appliance.Open(b.Context(), appliance.Config{
		Data: data, Listen: "127.0.0.1:0", TLS: config.TLSOff, DiskSoft: 100, DiskHigh: 100, DiskCritical: 100,
	}, discardLogger())
	check(err)
	ctx, stop := context.WithCancel(b.Context())
	var running errgroup.Group
	running.Go(func() error { return a.Run(ctx) })
	defer func() { stop(); check(running.Wait()); check(a.Close()) }()

	client := socketClient(data)
	content := func(i int) []byte { return fmt.Appendf(nil, "%01000d", i) }
	var pushes errgroup.Group
	pushes.SetLimit(32)
	for i := range blobs {
		pushes.Go(func() error {
			to := client.Base + "/v2/team/app/blobs/uploads/?digest=" + digestOf(content(i))
			resp, err := client.HTTP.Post(to, "application/octet-stream", bytes.NewReader(content(i)))
			if err != nil {
				return err
			}
			defer resp.Body.Close()
			if text, _ := io.ReadAll(resp.Body); resp.StatusCode != http.StatusCreated {
				return fmt.Errorf("push: %s: %s", resp.Status, text)
			}
			return nil
		})
	}
	check(pushes.Wait())
	check(backup.Init(b.Context(), dir, backup.Owner{}))
	add := func(newBlobs int64) {
		d, err := backup.OpenDir(dir)
		check(err)
		defer d.Close()
		added, err := d.Add(ctx, client.BackupChanges, 0)
		check(err)
		if added.Blobs != blobs || added.NewBlobs != newBlobs || len(added.Damaged) > 0 || added.NotFreed != "" {
			b.Fatalf("%d blobs, %d new, %d damaged: %s", added.Blobs, added.NewBlobs, len(added.Damaged), added.NotFreed)
		}
	}
	began := time.Now()
	add(blobs)
	first := time.Since(began)
	for i := range blobs {
		check(os.Truncate(blobFile(data, content(i)), 0))
	}
	for b.Loop() {
		add(0)
	}
	db, err := os.Stat(filepath.Join(dir, "points", "000001", "meta.db"))
	check(err)
	b.ReportMetric(first.Seconds(), "first-s")
	b.ReportMetric(float64(db.Size())/mib, "metadata-MiB")
}
