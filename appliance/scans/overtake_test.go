package scans_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/wait"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

const backlogImages, backlogLayers, backlogBatch = 200, 30, 70

// withBacklog runs a test in fake time, with old images and a database, but without a Scanner.
func withBacklog(t *testing.T, test func(*world)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		w.batchMax = backlogBatch
		w.restart()
		for n := range backlogImages {
			w.push(fmt.Sprint("app:", n), fmt.Sprint("old-base", n%20), fmt.Sprint("old-top", n/20))
		}
		w.pushDatabase(time.Now(), spring)
		w.settle()
		w.worker.perImage.Store(int64(time.Second))
		test(w)
	})
}

func TestAFirstScanFinishesAlthoughTheNodeRestartsOften(t *testing.T) {
	withBacklog(t, func(w *world) {
		w.configure(resource.ScannerSpec{})
		for range 2 { // the second time, all layers are already read
			for _, covered := range []int{backlogBatch, 2 * backlogBatch, backlogImages} {
				w.pass((backlogBatch + 10) * time.Second)
				w.restart()
				w.equal(w.report(everything).Images.Covered, covered)
			}
			w.stop()
			w.must(os.Remove(w.files("published")[0]))
			w.restart()
		}
		w.equal(strings.Count(w.worker.done(), "read"), backlogLayers)
	})
}

func TestAFirstScanFinishesAlthoughEachSurveyIsInterrupted(t *testing.T) {
	for name, interrupt := range map[string]func(*world, int){
		"by a change": func(w *world, _ int) { w.service.ObjectsChanged() },
		"by a client": func(w *world, n int) { w.report(one(fmt.Sprint("app:", backlogImages-1-n))) },
	} {
		t.Run(name, func(t *testing.T) {
			withBacklog(t, func(w *world) {
				w.worker.perImage.Store(0)
				w.cfg.InCluster = func(ctx context.Context) (u meta.InUse, stale, err error) {
					if ctx != w.Context() { // not in a query
						wait.For(ctx, 3*time.Second) // as long as the survey of a large registry
					}
					return nil, nil, nil
				}
				w.restart()
				w.configure(resource.ScannerSpec{})
				for n := range 20 {
					interrupt(w, n)
					w.pass(time.Second)
				}
				w.stop()
				w.equal(w.report(everything).Images.Covered, backlogImages)
			})
		})
	}
}

func TestANewImageOvertakesEachLongJob(t *testing.T) {
	for name, start := range map[string]func(*world){
		"read":        func(w *world) { w.worker.during("read old-base0", slowly) },
		"first match": func(*world) {},
		"unpack": func(w *world) {
			w.scanBacklog()
			w.worker.during("unpack", slowly)
			w.pushDatabase(time.Now(), spring, bash)
		},
		"match of all": func(w *world) {
			w.scanBacklog()
			w.pushDatabase(time.Now(), spring, bash)
		},
		"new readers": func(w *world) {
			w.scanBacklog()
			w.restartAfterEarlierReaders()
		},
	} {
		t.Run(name, func(t *testing.T) {
			withBacklog(t, func(w *world) {
				start(w)
				w.configure(resource.ScannerSpec{})
				w.pass(5 * time.Second)
				affected := func() int { return len(w.report(api.ScanQuery{ID: spring.ID}).Items) }
				for n := range 3 {
					w.push(fmt.Sprint("app:new", n), fmt.Sprint("spring new", n))
					w.pass(5 * time.Second)
					w.equal(affected(), n+1)
				}
				for range 80 { // the end of the job takes no result away
					w.pass(5 * time.Second)
					w.equal(affected(), 3)
				}
				r := w.report(everything)
				w.equal(fmt.Sprint(r.Images.Covered, r.Updating, r.Problems), fmt.Sprint(backlogImages+3, " false []"))
				w.equal(len(w.files("layers/*")), backlogLayers+3)
				w.worker.done()
				w.restart()
				w.settle()
				w.wantJobs("")
			})
		})
	}
}

// slowUse takes a second for each image.
type slowUse struct{ *world }

func (u slowUse) Manifest(meta.RepoName, digest.Digest) bool {
	return wait.For(u.Context(), time.Second)
}
func (slowUse) Tag(meta.RepoName, meta.Tag) bool { return false }

func TestANewImageOvertakesALongSurvey(t *testing.T) {
	scanned(t, func(w *world) {
		w.stop()
		for n := range 30 {
			w.push(fmt.Sprint("old", n, ":1"), "bash")
		}
		w.settle()
		w.cfg.InCluster = func(context.Context) (u meta.InUse, stale, err error) { return slowUse{w}, nil, nil }
		w.restart()
		w.pass(5 * time.Second)
		w.push("new:1", "zlib")
		w.pass(5 * time.Second)
		w.wantJobs("read zlib, match")
	})
}

func (w *world) scanBacklog() {
	w.configure(resource.ScannerSpec{})
	w.settle()
}

func TestAReadGivesWayToAClientIfTheMemorySufficesForOneWorker(t *testing.T) {
	scanned(t, func(w *world) {
		var reading atomic.Bool
		w.cfg.Room = func() (int64, error) {
			if reading.Load() {
				return 0, errors.New("too little memory")
			}
			return plenty, nil
		}
		w.worker.during("read big", func(ctx context.Context) error {
			reading.Store(true)
			defer reading.Store(false)
			return slowly(ctx)
		})
		w.restart()
		w.push("a:1", "big")
		w.pass(5 * time.Second)
		w.push("b:1", "small")
		w.want(one("b:1"), "b[1] Pending unknown")
		w.pass(11 * time.Second)
		w.want(one("b:1"), "b[1] Covered none known")
		w.settle()
		w.wantJobs("read big, read small, match, read big, match")
	})
}

func TestACacheFetchesTheLayersOfAnImageThatOvertakes(t *testing.T) {
	scanned(t, func(w *world) {
		w.worker.during("read big", slowly)
		w.push("a:1", "big")
		w.pass(5 * time.Second)
		w.claim("hub/app:1", meta.ActorImport, "spring zlib")
		w.pass(5 * time.Second)
		w.want(everything, "a[1] Pending unknown", "hub/app[1] Covered 1 critical", pay)
	})
}
