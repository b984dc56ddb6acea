//go:build bench

package cli_test

import (
	"flag"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/dustin/go-humanize/english"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"
)

var migratedImages = flag.Int("images", 20_000, "the images of TestMigrationTimes; one in 200 is new")

// TestMigrationTimes compares the last load and its check with the first load: make bench-migration. The layers are
// tiny, which favours the first load.
func TestMigrationTimes(t *testing.T) {
	for _, perStream := range []int{1000, 4} {
		t.Run(fmt.Sprint(perStream, " images per stream"), func(t *testing.T) {
			all, fresh := *migratedImages, *migratedImages/200
			streams := max(all/perStream, 1)
			m := newLiveMigration(t, func(m liveMigration) { m.pushBuilds(0, all-fresh, streams) })
			timed := func(command, want string) float64 {
				began := time.Now()
				m.run(command+"--server=http://"+m.addr, 0, " "+want)
				return time.Since(began).Seconds()
			}
			first := timed(loadStreams, english.Plural(all-fresh, "manifest", ""))
			m.run(checkStreams, 0)
			m.pushBuilds(all-fresh, all, streams)
			last := timed(loadStreams, english.Plural(fresh, "manifest", ""))
			check := timed(checkStreams, english.Plural(all, "reference", ""))
			ratio := (last + check) / first
			t.Logf("%d images in %d streams, %d new: first load %.1f s; last load %.1f s + check %.1f s; ratio %.3f",
				all, streams, fresh, first, last, check, ratio)
			if ratio > 0.1 {
				t.Error("the last load and the check take more than a tenth of the first load's time")
			}
		})
	}
}

// pushBuilds pushes numbered images to the streams in turn. Each has a shared layer, and its own configuration and
// layer. A project has five streams, and a tag gets four images.
func (m liveMigration) pushBuilds(from, to, streams int) {
	base := m.describe(ocispec.MediaTypeImageLayer, m.blob("base"))
	for i := from; i < to; i++ {
		d := m.blob(fmt.Sprintf(`{"schemaVersion":2,"config":%s,"layers":[%s,%s]}`,
			m.describe(ocispec.MediaTypeImageConfig, m.blob(fmt.Sprintf(`{"os":"linux","author":"%d"}`, i))), base,
			m.describe(ocispec.MediaTypeImageLayer, m.blob(strings.Repeat(fmt.Sprintf("%08d", i), 512)))))
		stream := i % streams
		m.pushed(fmt.Sprintf("team%d/app%d", stream/5, stream), fmt.Sprint("v", i/streams/4), d)
	}
}
