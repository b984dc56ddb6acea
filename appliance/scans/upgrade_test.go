package scans_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"skerry.dev/skerry/appliance/scans/scan"
	"skerry.dev/skerry/meta"
)

// restartAfterEarlierReaders turns the files into those of the first readers, in a program with the same version.
func (w *world) restartAfterEarlierReaders() {
	w.stop()
	for _, file := range w.files("layers/*.v*") {
		w.must(os.Rename(file, strings.TrimSuffix(file, filepath.Ext(file))+".v1"))
	}
	file := w.files("published")[0]
	text, err := os.ReadFile(file)
	w.must(err)
	earlier := strings.Replace(string(text), fmt.Sprint(`,"readers":`, scan.ReaderVersion), "", 1)
	w.must(os.WriteFile(file, []byte(earlier), 0o600))
	w.restart()
}

func TestNewReadersReadAllLayersAgainAndServeNoEarlierResult(t *testing.T) {
	scanned(t, func(w *world) {
		w.worker.during("match", func(ctx context.Context) error {
			<-ctx.Done()
			return ctx.Err()
		})
		w.restartAfterEarlierReaders()
		w.pass(time.Second)
		w.want(everything, "team/pay[1] Pending unknown")
		w.worker.fail("", nil)
		w.restart()
		w.settle()
		w.wantJobs("match, match, read bash, read spring, match")
		w.want(everything, pay)
		w.equal(w.files("layers/*.v1"), "[]")
	})
}

func TestTheEarlierInventoryOfAnEvictedLayerIsKeptUntilItIsReadAgain(t *testing.T) {
	scanned(t, func(w *world) {
		m := w.image("cache:1", "spring zlib")
		w.must(w.store.BeginEvictions(w.Context()))
		w.must(w.store.Import(w.Context(), meta.Import{
			Repo: m.Repo, Tag: m.Tags[0], Digest: m.Digest, MediaType: m.MediaType, Payload: m.Payload,
			Blobs: []meta.ImportedBlob{{Digest: m.Blobs[0], Size: 1}}, Origin: meta.Origin{Name: "upstream.test/app"},
		}))
		w.must(w.store.FetchedBlob(w.Context(), m.Repo, m.Blobs[0], 1))
		w.settle()
		copies, err := w.store.Copies(m.Blobs[0])
		w.must(err)
		_, _, err = w.store.Evict(w.Context(), []uint64{copies[0].ID})
		w.must(err)
		w.restartAfterEarlierReaders()
		w.pass(50 * time.Hour)
		w.equal(len(w.files("layers/*.v1")), 1)
		w.must(w.store.FetchedBlob(w.Context(), m.Repo, m.Blobs[0], 1))
		w.pass(50 * time.Hour)
		w.equal(len(w.files("layers/*.v1")), 0)
		w.want(everything, "cache[1] Covered 1 critical", pay)
	})
}
