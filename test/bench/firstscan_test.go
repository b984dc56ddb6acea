//go:build bench

package main

import (
	"bytes"
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"testing"
	"time"

	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/oci/ocitest"
	"skerry.dev/skerry/appliance/scans/scan"
	"skerry.dev/skerry/appliance/scans/scantest"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/test/skerry"
)

var scanImages = flag.Int("scan-images", 200_000, "the number of images in BenchmarkLargeFirstScan")

// A firstScan is a registry whose images share one layer with 100 packages.
type firstScan struct {
	*Server
	b   *testing.B
	dir string
}

func (f *firstScan) must(err error) {
	f.b.Helper()
	if err != nil {
		f.b.Fatal(err)
	}
}

func (f *firstScan) start() {
	s, err := start(f.b.Context(), skerryKind(skerry.Binary(f.b)), f.dir, clientOptions{})
	f.must(err)
	f.Server = s
	f.b.Cleanup(s.kill)
}

func imageWith(layer []byte, n int) Image {
	config := []byte(`{"os":"linux"}`)
	return Image{Config: config, Layer: layer, Manifest: manifest(config, layer, fmt.Sprint(n))}
}

// fill stores a database and the images, and stops the server.
func (f *firstScan) fill(ctx context.Context, images int) {
	database := imageWith(scantest.Database(f.b, time.Now(), scantest.Advisories()...), 0)
	database.Manifest = bytes.Replace(database.Manifest, []byte(ocispec.MediaTypeImageLayer), []byte(scan.DatabaseType), 1)
	f.must(pushImage(ctx, f.Server, "db", "2", database))
	files := scantest.Debian()
	for n := range 98 {
		files = append(files, scantest.Node(fmt.Sprint("module", n), "1.0.0"))
	}
	layer := ocitest.Layer(f.b, files...)
	repo := func(n int) string { return fmt.Sprint("many/r", n/perRepository) }
	for n := 0; n < images; n += perRepository {
		f.must(pushImage(ctx, f.Server, repo(n), "first", imageWith(layer, n)))
	}
	f.must(f.plant(ctx, func(ctx context.Context, m *meta.Store) error {
		return together(ctx, plantersMax, images, func(ctx context.Context, n int) error {
			return plantImage(ctx, m, repo(n), fmt.Sprint("v", n), imageWith(layer, n))
		})
	}))
}

// awaitCovered waits until the status counts at least so many covered images, and returns their number.
func (f *firstScan) awaitCovered(ctx context.Context, least int) int {
	for {
		var status struct {
			Scans struct {
				Error  string
				Images struct{ Covered int }
			}
		}
		text, err := f.client.text(ctx, statusPath)
		f.must(err)
		f.must(json.Unmarshal(text, &status))
		f.b.Logf("%s %+v", time.Now().Format(time.TimeOnly), status.Scans)
		if covered := status.Scans.Images.Covered; covered >= least {
			return covered
		}
		f.must(rest(ctx, afterStart))
	}
}

// timePush returns the time from the push of an image with a new layer to its result.
func (f *firstScan) timePush(ctx context.Context, n int) time.Duration {
	image := imageWith(ocitest.Tar(f.b, scantest.Node("shop", fmt.Sprint(n, ".0.0"))), n)
	f.must(pushImage(ctx, f.Server, "new", "latest", image))
	began := time.Now()
	_, err := f.command("scan", "new:latest", "--fail-on", "high")
	f.must(err)
	return time.Since(began)
}

// BenchmarkLargeFirstScan kills the server in the middle of the scan. It also pushes images meanwhile.
func BenchmarkLargeFirstScan(b *testing.B) {
	ctx, cancel := context.WithTimeout(b.Context(), time.Hour)
	defer cancel()
	f, images := &firstScan{b: b, dir: b.TempDir()}, *scanImages
	f.start()
	f.fill(ctx, images)
	f.start()
	b.ResetTimer()
	_, err := f.command("scanner", "create", "--database", "db:2")
	f.must(err)
	const pushes = 4
	var before int
	for n := range pushes {
		b.Logf("a new image has its result after %v", f.timePush(ctx, n))
		before = f.awaitCovered(ctx, (n+1)*images/10)
	}
	f.kill()
	f.start()
	if after := f.awaitCovered(ctx, 1); after < before {
		b.Errorf("%d images were covered before the restart, and %d after it", before, after)
	}
	f.awaitCovered(ctx, images+pushes)
}
