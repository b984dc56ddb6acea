package scans_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/process"
	"skerry.dev/skerry/appliance/scans/scan"
	"skerry.dev/skerry/appliance/wait"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

const pay = "team/pay[1] Covered 1 critical"

var everything api.ScanQuery

func slowly(ctx context.Context) error {
	wait.For(ctx, time.Minute)
	return ctx.Err()
}

func TestNothingRunsWithoutAScanner(t *testing.T) {
	scanned(t, func(w *world) {
		w.worker.during("read", slowly)
		w.push("team/pay:2", "big")
		w.pass(10 * time.Second)
		w.spec.Store(nil)
		w.service.ObjectsChanged()
		synctest.Wait()
		w.equal(w.files("*"), "[]")
		reads := w.specReads.Load()
		w.push("team/pay:3", "new")
		w.pass(48 * time.Hour)
		w.equal(w.specReads.Load(), reads)
		w.wantJobs("read big")
		_, err := w.service.Scan(w.Context(), admin, everything)
		w.equal(err, api.ErrNoScanner)
	})
}

func TestANewDatabaseReadsNoLayer(t *testing.T) {
	scanned(t, func(w *world) {
		w.want(api.ScanQuery{ID: bash.ID}, "unknown ID")
		w.worker.during("match", slowly)
		w.pushDatabase(time.Now(), spring, bash)
		w.push("team/pay:2", "bash")
		w.pass(30 * time.Second)
		w.want(everything, pay, "team/pay[2] Pending unknown", "updating")
		w.settle()
		w.want(api.ScanQuery{ID: "alias-cve-2"}, "team/pay[1] Covered 1 low", "team/pay[2] Covered 1 low")
		w.wantJobs("unpack, match")
		w.equal(len(w.files("databases/*")), 1)
	})
}

func TestPackagesAreFoundWithoutADatabase(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		w.push("app:1", "org.example:Beans")
		w.configure(resource.ScannerSpec{})
		w.settle()
		w.want(api.ScanQuery{Package: "beans"}, "app[1] Incomplete unknown", "ScanDatabaseMissing")
		w.want(api.ScanQuery{ID: spring.ID}, "unknown ID", "ScanDatabaseMissing")
	})
}

func TestResultsOutliveABadDatabaseAndAge(t *testing.T) {
	scanned(t, func(w *world) {
		w.pushRawDatabase("damaged")
		w.push("team/pay:2", "spring")
		w.settle()
		w.want(everything, pay, "team/pay[2] Covered 1 critical", "ScanDatabaseUnusable")
		w.wantJobs("unpack, match")
		w.must(w.store.DeleteTag(w.Context(), "db", "2", ""))
		w.pass(7 * 24 * time.Hour)
		w.want(one("team/pay:1"), pay, "stale", "ScanDatabaseMissing")
		w.pushDatabase(time.Now().Add(time.Hour), spring)
		w.settle()
		w.want(one("team/pay:1"), pay, "stale")
		w.pass(time.Hour)
		w.want(one("team/pay:1"), pay)
	})
}

func TestAFullDiskPausesScansAndDropsTheDatabase(t *testing.T) {
	for _, room := range []int64{0, 10} { // 10 is too little for results
		t.Run(fmt.Sprint(room), func(t *testing.T) {
			scanned(t, func(w *world) {
				w.room.Store(room)
				w.push("team/pay:2", "zlib")
				w.settle()
				w.want(everything, pay, "team/pay[2] Pending unknown", "ScansPaused")
				w.want(api.ScanQuery{ID: spring.ID}, pay, "ScansPaused")
				w.equal(w.files("databases/*/"+scan.DatabaseFile), "[]")
				w.room.Store(plenty)
				w.settle()
				w.want(everything, pay, "team/pay[2] Covered none known")
			})
		})
	}
}

func TestLowMemoryPausesScans(t *testing.T) {
	scanned(t, func(w *world) {
		w.cfg.Room = func() (int64, error) { return 0, errors.New("too little memory") }
		w.restart()
		w.push("team/pay:2", "zlib")
		w.settle()
		w.want(everything, pay, "team/pay[2] Pending unknown", "ScansPaused")
		w.wantJobs("")
	})
}

func TestAWorkerWithoutMemoryLeavesNoMark(t *testing.T) {
	for job, problem := range map[string]string{"read": "ScanLayersUnread", "match": "ScansPaused"} {
		t.Run(job, func(t *testing.T) {
			scanned(t, func(w *world) {
				w.worker.fail(job, process.ErrMemory)
				w.push("team/pay:2", "zlib")
				w.settle()
				w.want(everything, pay, "team/pay[2] Pending unknown", problem)
				w.worker.fail("", nil)
				w.settle()
				w.want(everything, pay, "team/pay[2] Covered none known")
			})
		})
	}
}

func TestALackOfMemoryDoesNotRejectADatabase(t *testing.T) {
	scanned(t, func(w *world) {
		w.worker.fail("unpack", process.ErrMemory)
		w.pushDatabase(time.Now(), spring, bash)
		w.settle()
		w.want(everything, pay, "ScansPaused")
		w.worker.fail("", nil)
		w.settle()
		w.want(api.ScanQuery{ID: bash.ID}, "team/pay[1] Covered 1 low")
	})
}

func TestALayerThatFailsDelaysOnlyItsImages(t *testing.T) {
	scanned(t, func(w *world) {
		w.worker.fail("read slow", context.DeadlineExceeded)
		w.push("a:1", "slow")
		w.push("b:1", "zlib")
		w.push("c:1", "lost", "spring")
		w.blobs.Delete(digest.FromString("lost"))
		w.settle()
		w.want(everything, "a[1] Pending unknown", "b[1] Covered none known", "c[1] Incomplete 1 critical", pay,
			"ScanLayersUnread")
		if n := strings.Count(w.worker.done(), "read slow"); n > 10 {
			w.Errorf("%d attempts", n)
		}
		w.worker.fail("", nil)
		w.blobs.Store(digest.FromString("lost"), "lost")
		w.settle()
		w.want(everything, "a[1] Covered none known", "b[1] Covered none known", "c[1] Covered 1 critical", pay)
	})
}

func TestARestartRepeatsNoWork(t *testing.T) {
	scanned(t, func(w *world) {
		w.restart()
		w.want(everything, pay)
		w.settle()
		w.wantJobs("")
		w.cfg.Version = "2"
		w.restart()
		w.settle()
		w.wantJobs("match")
	})
}

func TestCorruptResultsAreRebuilt(t *testing.T) {
	scanned(t, func(w *world) {
		for _, pattern := range []string{"results/*/ids", "results/*/images", "published"} {
			w.stop()
			file := w.files(pattern)[0]
			content, err := os.ReadFile(file)
			w.must(err)
			content[0] ^= 1
			w.must(os.WriteFile(file, content, 0o600))
			w.restart()
			w.settle()
			w.want(api.ScanQuery{ID: spring.ID}, pay)
		}
	})
}

func TestFilesOfDeletedImagesAreRemoved(t *testing.T) {
	scanned(t, func(w *world) {
		d := w.push("old:1", "bash", "zlib")
		w.settle()
		w.must(w.store.DeleteManifest(w.Context(), "old", d, ""))
		w.want(everything, pay)
		w.pass(25 * time.Hour)
		w.equal(len(w.files("layers/*")), 2)
	})
}

// A repository is a set with all of its images.
type repository meta.RepoName

func (r repository) Manifest(repo meta.RepoName, _ digest.Digest) bool {
	return repo == meta.RepoName(r)
}
func (repository) Tag(meta.RepoName, meta.Tag) bool { return false }

func TestAwaitedImagesComeFirstAndThenThoseInUse(t *testing.T) {
	scanned(t, func(w *world) {
		w.stop()
		w.cfg.InCluster = func(context.Context) (u meta.InUse, stale, err error) { return repository("c"), nil, nil }
		for _, name := range []string{"a", "b", "c"} {
			w.push(name+":1", name)
		}
		w.settle() // the pushes are no longer recent
		w.worker.during("read", slowly)
		w.restart()
		w.pass(time.Second / 2)
		w.want(one("b:1"), "b[1] Pending unknown")
		w.settle()
		w.wantJobs("read c, read b, match, match, read a, match") // b overtakes the first read
	})
}

func TestOldDatabasesAreReported(t *testing.T) {
	scanned(t, func(w *world) {
		for n := range 10 {
			w.equal(w.service.Status(w.Context()).Problems, "[]")
			w.pushDatabase(time.Now().Add(time.Duration(n)), spring)
		}
		w.equal(w.service.Status(w.Context()).Problems[0].Reason, "ScanDatabasesAccumulate")
	})
}

func TestOldDatabasesAreDeletedOnlyByTheRule(t *testing.T) {
	scanned(t, func(w *world) {
		stored := func(want int) {
			t.Helper()
			w.settle()
			all, err := w.store.StoredManifests("db", false)
			w.must(err)
			w.equal(len(all), want)
		}
		w.push("db:2", "an image")
		w.put(w.manifest("db", "config", scan.DatabaseType, "its import has not set the tag yet"))
		w.pushDatabase(time.Now(), spring)
		stored(4)
		w.configure(resource.ScannerSpec{DeleteOldDatabases: true})
		stored(3)
		for day := range 3 {
			w.pushRawDatabase(fmt.Sprint("damaged on day ", day))
			stored(4) // with that of the results
		}
		w.want(one("team/pay:1"), pay, "ScanDatabaseUnusable")
		w.pushDatabase(time.Now(), spring)
		stored(3)
	})
}

func TestANodeThatWasBehindDeletesDatabasesOnlyByTheCurrentRule(t *testing.T) {
	for name, c := range map[string]struct {
		current resource.ScannerSpec
		stored  int
	}{
		"unchanged":        {resource.ScannerSpec{Node: "a", Database: "db:2", DeleteOldDatabases: true}, 1},
		"turned off":       {resource.ScannerSpec{Node: "a", Database: "db:2"}, 2},
		"another database": {resource.ScannerSpec{Node: "a", Database: "other:2", DeleteOldDatabases: true}, 2},
	} {
		t.Run(name, func(t *testing.T) {
			scanned(t, func(w *world) {
				w.pushDatabase(time.Now(), spring)
				w.settle()
				w.cfg.Confirm = func(context.Context) (stale bool, err error) {
					w.spec.Store(&c.current) // the node catches up
					return false, nil
				}
				w.restart()
				w.configure(resource.ScannerSpec{DeleteOldDatabases: true})
				w.settle()
				all, err := w.store.StoredManifests("db", false)
				w.must(err)
				w.equal(len(all), c.stored)
			})
		})
	}
}
