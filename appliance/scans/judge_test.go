package scans_test

import (
	"errors"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/admission"
	"skerry.dev/skerry/appliance/scans/scan"
	"skerry.dev/skerry/kube/resource"
)

func gateFor(pattern string, allow ...string) *resource.ScannerSpec {
	return &resource.ScannerSpec{Gate: &resource.ScanGate{Repositories: []string{pattern}, FailOn: "high", Allow: allow}}
}

// gated runs a test in fake time. The vulnerable prod/old:1 is from before the gate for prod/*.
func gated(t *testing.T, test func(*gateWorld)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newGateWorld(t)
		w.push("prod/old:1", "spring")
		w.pushDatabase(time.Now(), spring, bash)
		w.apply(gateFor("prod/*"))
		w.settle()
		test(w)
	})
}

func (w *gateWorld) wantPull(name string, status int, text string) {
	w.Helper()
	if r := w.pull(name); r.Code != status || !strings.Contains(r.Body.String(), text) {
		w.Fatalf("%s: got %d %s, want %d with %q", name, r.Code, r.Body, status, text)
	}
}

func (w *gateWorld) wantGate(want string) {
	w.Helper()
	w.equal(w.service.Status(w.Context()).Gate, want)
}

func TestADenialNamesTheThreeWorstFindings(t *testing.T) {
	gated(t, func(w *gateWorld) {
		w.pushDatabase(time.Now(), bash, spring, advisory{"CVE-3", "a", scan.High, ""},
			advisory{"CVE-4", "b\x1b", scan.Unrated, ""}, advisory{"CVE-5", "c", scan.Unrated, ""})
		w.push("prod/app:1", "a b\x1b c bash spring")
		w.wantPull("prod/app:1", http.StatusForbidden, "gate: CVE-1 in spring (critical, fixed in 2), "+
			`CVE-3 in a (high, no fix), CVE-4 in b\\x1b (unrated, no fix), 4 findings in all; an administrator`)
	})
}

func TestAFailureIsStoredOnlyWhenItChanges(t *testing.T) {
	gated(t, func(w *gateWorld) {
		w.push("prod/app:1", "spring")
		w.settle()
		w.pushDatabase(time.Now(), spring)
		commands := len(w.log.applied())
		w.restart()
		w.pass(48 * time.Hour)
		w.equal(len(w.log.applied()), commands)

		w.pass(7 * 24 * time.Hour)
		w.wantPull("prod/app:1", http.StatusForbidden, "fixed in 2); the vulnerability database is stale")
		w.equal(len(w.log.applied()), commands+1)
	})
}

func TestOnlyNewImagesNeedTheScanningNode(t *testing.T) {
	gated(t, func(w *gateWorld) {
		w.stop()
		w.pushIndex("prod/app:all", w.push("prod/app:1", "bash"))
		w.put(w.manifest("prod/old:signature", ocispec.MediaTypeImageConfig, "application/json", "signed"))
		w.noQuorum.Store(true)
		start := time.Now()
		for _, name := range []string{"prod/old:1", "prod/old:signature", "prod/app:all"} {
			w.wantPull(name, http.StatusOK, "")
		}
		r := w.pull("prod/app:1")
		w.equal([]any{r.Code, r.Header().Get("Retry-After"), r.Header().Get(admission.Header)}, "[503 2 Waiting]")
		w.equal(time.Since(start), 20*time.Second)
	})
}

func TestAGapFailsUnlessItIsAllowed(t *testing.T) {
	gated(t, func(w *gateWorld) {
		m := w.image("prod/app:1", "bash", "foreign")
		m.Blobs = m.Blobs[:1]
		w.put(m)
		w.wantPull("prod/app:1", http.StatusForbidden, "the scan is incomplete (LayerAbsent)")
		w.room.Store(0) // a verdict needs no new scan
		w.apply(gateFor("prod/*", "layerabsent"))
		w.pass(time.Second)
		w.wantPull("prod/app:1", http.StatusOK, "")
	})
}

func TestAnImageIsJudgedOnlyAfterItsLayersHaveArrived(t *testing.T) {
	for _, name := range []string{"hub/cached:1", "prod/streamed:1"} {
		t.Run(name, func(t *testing.T) {
			gated(t, func(w *gateWorld) {
				w.apply(gateFor("*", "incomplete"))
				w.worker.fail("fetch", errors.New("no route"))
				w.claim(name, "ann", "bash spring")
				w.settle()
				w.wantPull(name, http.StatusServiceUnavailable, "waits")
				w.worker.fail("", nil)
				w.settle()
				w.wantPull(name, http.StatusForbidden, "CVE-1")

				w.claim(name+"0", "ann", "fixed")
				w.wantPull(name+"0", http.StatusOK, "")
			})
		})
	}
}

func TestNoImagePassesByADatabaseThatIsBeingReplaced(t *testing.T) {
	gated(t, func(w *gateWorld) {
		w.worker.fail("unpack", errors.New("killed"))
		w.pushDatabase(time.Now(), advisory{"CVE-3", "a", scan.High, ""})
		w.push("prod/app:1", "a")
		w.wantPull("prod/app:1", http.StatusServiceUnavailable, "waits")
		w.worker.fail("", nil)
		w.settle()
		w.wantPull("prod/app:1", http.StatusForbidden, "CVE-3")

		w.pushRawDatabase("corrupt")
		w.push("prod/app:2", "b")
		w.wantPull("prod/app:2", http.StatusOK, "")
	})
}

func TestAStartFinishesAnInterruptedChangeOfTheGate(t *testing.T) {
	gated(t, func(w *gateWorld) {
		w.push("prod/app:1", "spring")
		w.wantPull("prod/app:1", http.StatusForbidden, "CVE-1")
		w.stop()
		w.putScanner(nil)
		w.noQuorum.Store(true)
		w.restart()
		w.settle()
		w.noQuorum.Store(false)
		w.settle()
		w.wantPull("prod/app:1", http.StatusOK, "")
	})
}

func TestTheStatusCountsImagesByTheirVerdict(t *testing.T) {
	gated(t, func(w *gateWorld) {
		w.push("prod/app:1", "spring")
		w.push("prod/app:2", "bash")
		w.push("lab/app:1", "spring")
		w.wantGate("prod/*; 2 waiting, 0 failed, 1 passed but would fail today")
		w.settle()
		w.wantGate("prod/*; 0 waiting, 1 failed, 1 passed but would fail today")

		strict := gateFor("prod/*")
		strict.Gate.FailOn = "low"
		w.apply(strict)
		w.wantGate("prod/*; 0 waiting, 1 failed, 2 passed but would fail today")

		w.room.Store(0)
		w.push("lab/app:2", "unread")
		w.apply(gateFor("*"))
		w.wantGate("*; 0 waiting, 1 failed, unknown how many passed images would fail today")
	})
}
