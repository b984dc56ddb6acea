package scans_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/admission"
	"skerry.dev/skerry/appliance/scans/scan"
	"skerry.dev/skerry/appliance/wait"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/test/rounds"
)

const stable = "prod/app:stable"

func guardedGate(allow ...string) *resource.ScannerSpec {
	spec := gateFor("prod/*", allow...)
	spec.Gate.Pushes = true
	return spec
}

// withGuardedTag runs a test in which machines run the image first. To read the layer slow-N takes N seconds.
func withGuardedTag(t *testing.T, test func(w *gateWorld, first digest.Digest)) {
	gated(t, func(w *gateWorld) {
		w.apply(guardedGate())
		first := w.push(stable, "first")
		w.settle()
		w.worker.mu.Lock()
		w.worker.fault = func(ctx context.Context, job string) error {
			var seconds time.Duration
			if n, _ := fmt.Sscanf(job, "read slow-%d", &seconds); n == 1 {
				wait.For(ctx, seconds*time.Second)
			}
			return ctx.Err()
		}
		w.worker.mu.Unlock()
		test(w, first)
		if left, err := admission.WaitingPushes(w.store.DB); len(left) > 0 || err != nil {
			w.Errorf("records are left: %v, %v", left, err)
		}
	})
}

// startMove starts a push as the registry does.
func (w *gateWorld) startMove(m meta.PutManifest, limit time.Duration) <-chan error {
	for _, d := range m.Blobs {
		w.must(w.store.LinkBlob(w.Context(), m.Repo, d, 1, ""))
	}
	mover, result := admission.NewMover(w.store, admission.New(w.store.DB), w.service.Progress), make(chan error, 1)
	move := admission.Move{
		Repo: m.Repo, Tags: m.Tags, Digest: m.Digest, Payload: m.Payload, Limit: limit,
		Confirm: func(context.Context) error { return nil },
		Put: func(tags []meta.Tag, was *digest.Digest) error {
			m.Tags, m.Was = tags, was
			return w.store.PutManifest(w.Context(), m)
		},
	}
	go func() { result <- mover.Move(w.Context(), move) }()
	w.pass(10 * time.Millisecond)
	return result
}

// wantMove checks a part of the error of a push, and the image that machines get afterwards.
func (w *gateWorld) wantMove(result <-chan error, text string, served digest.Digest) {
	w.Helper()
	if err := <-result; (err == nil) != (text == "") || !strings.Contains(fmt.Sprint(err), text) {
		w.Fatalf("got the error %v, want %q", err, text)
	}
	w.equal(digest.FromBytes(w.pull(stable).Body.Bytes()), served)
}

func (w *gateWorld) isStored(d digest.Digest) bool {
	_, _, err := w.store.StatManifest("prod/app", d)
	return err == nil
}

func TestAPushWaitsWhileItsScanAdvances(t *testing.T) {
	withGuardedTag(t, func(w *gateWorld, first digest.Digest) {
		large := w.image(stable, "slow-300")
		w.wantMove(w.startMove(large, 20*time.Second), "still being scanned", first)
		w.wantMove(w.startMove(large, 0), "", large.Digest)

		w.cfg.Room = func() (int64, error) { return 0, scan.ErrRoom }
		w.restart()
		start := time.Now()
		w.wantMove(w.startMove(w.image(stable, "next"), 0), "scans are paused", large.Digest)
		w.equal(time.Since(start) < 20*time.Second, true)
	})
}

// The failure stays in the metadata while the rejected manifest can be undeleted.
func TestARejectedPushSucceedsRightAfterANewDatabaseOrRule(t *testing.T) {
	withGuardedTag(t, func(w *gateWorld, first digest.Digest) {
		bad := w.image(stable, "spring")
		w.wantMove(w.startMove(bad, 0), string(bad.Digest)+" has failed the vulnerability gate: CVE-1", first)
		w.equal(w.isStored(bad.Digest), false)
		w.pushDatabase(time.Now(), bash)
		w.wantMove(w.startMove(bad, 0), "", bad.Digest)

		w.clockError.Store(int64(30 * 24 * time.Hour))
		clean := w.image(stable, "clean")
		w.wantMove(w.startMove(clean, 0), "has failed", bad.Digest)
		w.apply(guardedGate("stale"))
		w.wantMove(w.startMove(clean, 0), "", clean.Digest)
	})
}

func TestARejectedManifestStaysIfAnotherRequestUsesIt(t *testing.T) {
	withGuardedTag(t, func(w *gateWorld, first digest.Digest) {
		for name, use := range map[string]func(meta.PutManifest){
			"pushed": func(m meta.PutManifest) { m.Tags = nil; w.put(m) },
			"tagged": func(m meta.PutManifest) { m.Tags = []meta.Tag{"debug"}; w.put(m) },
			"listed": func(m meta.PutManifest) { w.pushIndex("prod/app:index", m.Digest) },
			"signed": func(m meta.PutManifest) { w.push("prod/app:sha256-"+m.Digest.Encoded()+".sig", "signature") },
		} {
			bad := w.image(stable, "slow-5 spring "+name)
			result := w.startMove(bad, 0)
			use(bad)
			w.wantMove(result, "CVE-1", first)
			if !w.isStored(bad.Digest) {
				w.Errorf("the %s manifest was deleted", name)
			}
		}
	})
}

func TestAnIndexNeedsAllItsPlatformsForAGuardedTag(t *testing.T) {
	withGuardedTag(t, func(w *gateWorld, first digest.Digest) {
		indexOf := func(children ...digest.Digest) meta.PutManifest {
			m, err := w.store.Manifest("prod/app", w.pushIndex("prod/app:index", children...))
			w.must(err)
			return meta.PutManifest{
				Repo: "prod/app", Tags: []meta.Tag{"stable"}, Digest: m.Digest, MediaType: m.MediaType, Payload: m.Payload,
				Manifests: children,
			}
		}
		good, absent := indexOf(first, w.push("prod/app:a", "slow-5")), digest.FromString("absent")
		w.wantMove(w.startMove(good, 0), "", good.Digest)
		w.wantMove(w.startMove(indexOf(first, w.push("prod/app:b", "spring")), 0), "CVE-1", good.Digest)
		w.wantMove(w.startMove(indexOf(first, absent), 0), "has not arrived", good.Digest)
		wider := indexOf(first, good.Manifests[1], absent)
		w.wantMove(w.startMove(wider, 0), "", wider.Digest)
	})
}

// The model: the tag can always be pulled, and ends at the clean image whose push began last.
func TestTheLastCleanPushWins(t *testing.T) {
	for seed := range uint64(rounds.Of(10, 300)) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			withGuardedTag(t, func(w *gateWorld, want digest.Digest) {
				random := rand.New(rand.NewPCG(seed, 0))
				var results []<-chan error
				for n := range 6 {
					slow := fmt.Sprintf("slow-%d build%d", random.IntN(20), n)
					content := []string{slow, slow, slow + " spring", "first"}[random.IntN(4)]
					m := w.image(stable, content)
					if !strings.Contains(content, "spring") {
						want = m.Digest
					}
					results = append(results, w.startMove(m, 0))
					w.pass(time.Duration(random.IntN(8)) * time.Second)
					w.wantPull(stable, http.StatusOK, "")
				}
				for _, result := range results {
					if err := <-result; !admission.Denied(err) {
						w.must(err)
					}
				}
				w.equal(digest.FromBytes(w.pull(stable).Body.Bytes()), want)
			})
		})
	}
}

func TestTheStatusNamesTagsThatHaveStoppedWorking(t *testing.T) {
	gated(t, func(w *gateWorld) {
		good, bad := w.push(stable, "first"), w.push("prod/app:never", "spring one")
		w.pushIndex("prod/app:index", good)
		w.pushIndex("prod/app:wider", good)
		w.settle()
		w.push(stable, "spring")
		w.push("prod/app:never", "spring two")
		w.pushIndex("prod/app:index", bad)
		w.pushIndex("prod/app:wider", good, bad)
		w.settle()
		w.equal(w.service.Status(w.Context()).Gate.DeniedTagNames, "[prod/app:index prod/app:stable]")
	})
}
