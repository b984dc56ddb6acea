package scans_test

import (
	"context"
	"encoding/json"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/scans"
	"skerry.dev/skerry/meta"
)

func (w *world) countJobs(prefix string) int { return strings.Count(w.worker.done(), prefix) }

func TestLayersThatClientsSkipAreFetchedOnce(t *testing.T) {
	scanned(t, func(w *world) {
		w.must(w.store.BeginEvictions(w.Context()))
		w.claim("hub/app:1", meta.ActorImport, "spring zlib")
		w.pass(5 * time.Second)
		w.want(everything, "hub/app[1] Covered 1 critical", pay)
		w.equal(w.countJobs("fetch"), 1)
		w.evict("spring zlib")
		w.pass(50 * time.Hour)
		w.want(everything, "hub/app[1] Covered 1 critical", pay)
		w.equal(w.countJobs("fetch"), 0)
	})
}

func TestALayerThatArrivesBeforeTheMatchPausesNothing(t *testing.T) {
	scanned(t, func(w *world) {
		w.claim("stream:1", meta.ActorImport, "spring zlib")
		w.worker.during("match", func(ctx context.Context) error {
			w.worker.fail("", nil)
			return w.store.FetchedBlob(ctx, "stream", digest.FromString("spring zlib"), 1)
		})
		w.pass(3 * time.Second)
		w.want(everything, "stream[1] Covered 1 critical", pay)
	})
}

func TestOnlyImagesThatClientsWantAreDownloaded(t *testing.T) {
	scanned(t, func(w *world) {
		w.stop()
		w.claim("hub/old:1", meta.ActorImport, "old", "bash")
		w.pass(api.RecentPull)
		w.claim("hub/imported:1", "ann: import", "imported")
		w.claim("stream/idle:1", meta.ActorImport, "idle")
		w.claim("stream/used:1", meta.ActorImport, "used")
		w.cfg.InCluster = func(context.Context) (u meta.InUse, stale, err error) {
			return repository("stream/used"), nil, nil
		}
		w.restart()
		w.pass(time.Second)
		w.want(one("hub/old:1"), "hub/old[1] Incomplete unknown", "stale")
		w.push("other:1", "zlib")
		w.settle()
		jobs := w.worker.done()
		w.equal(strings.Count(jobs, "fetch"), 1)
		for job, want := range map[string]bool{"fetch used": true, "share bash": true, "share old": false} {
			w.equal(strings.Contains(jobs, job), want)
		}
	})
}

func TestAGateWaitsForTheFirstAttemptAndThenSeesItsError(t *testing.T) {
	scanned(t, func(w *world) {
		w.worker.during("fetch", slowly)
		w.claim("hub/app:1", meta.ActorImport, "spring zlib")
		w.pass(10 * time.Second)
		w.want(one("hub/app:1"), "hub/app[1] Pending unknown")
		w.worker.fail("fetch", errors.New("10.0.0.1 is down"))
		w.pass(time.Hour)
		w.want(one("hub/app:1"), "hub/app[1] Incomplete unknown")
		if n := w.countJobs("fetch"); n < 5 || n > 15 {
			t.Errorf("%d attempts in an hour", n)
		}
		for _, v := range []api.Viewer{admin, {}} {
			r, err := w.service.Scan(w.Context(), v, one("hub/app:1"))
			w.must(err)
			w.equal(r.Images.Gaps, "map[LayerAbsent:1]")
			w.equal(strings.Contains(r.Items[0].Gaps[1].Message, "10.0.0.1"), v.Admin)
		}
		w.worker.fail("", nil)
		w.service.LinksChanged()
		w.pass(5 * time.Second)
		w.want(one("hub/app:1"), "hub/app[1] Covered 1 critical")
	})
}

func TestASlowLinkGetsFewDownloadsAtOnce(t *testing.T) {
	scanned(t, func(w *world) {
		w.worker.during("fetch", slowly)
		w.claim("hub/app:1", meta.ActorImport, "a", "b", "spring zlib")
		w.settle()
		w.equal(w.countJobs("fetch spring"), 0)
		w.want(one("hub/app:1"), "hub/app[1] Incomplete unknown")
		w.worker.fail("", nil)
		w.settle()
		w.settle()
		w.want(one("hub/app:1"), "hub/app[1] Covered 1 critical")
	})
}

// elsewhere is the cache of a node that does not download.
type elsewhere struct{ *world }

func (elsewhere) Completer(meta.RepoName) string { return "b" }

func (elsewhere) Complete(context.Context, meta.RepoName, digest.Digest, bool) error {
	return errors.New("the wrong node was asked")
}

func TestTheNodeThatDownloadsForARepositoryFetchesItsLayers(t *testing.T) {
	scanned(t, func(w *world) {
		for _, name := range []string{"a", "b"} {
			_, err := w.store.PutNode(w.Context(), meta.Node{
				Server: name, Name: name, Address: name + ".test:5000", Role: meta.RoleFull,
			}, "")
			w.must(err)
		}
		cfg := w.cfg
		cfg.Node, cfg.Dir = "b", w.TempDir()
		other := scans.New(cfg)
		w.cfg.Cache = func() scans.Cache { return elsewhere{w} }
		w.cfg.Forward = func(ctx context.Context, _ meta.Node, question []byte) ([]byte, error) {
			a, err := other.AnswerNode(ctx, question)
			text, _ := json.Marshal(a)
			return text, err
		}
		w.restart()
		w.claim("hub/app:1", meta.ActorImport, "spring zlib")
		w.settle()
		w.want(one("hub/app:1"), "hub/app[1] Covered 1 critical")
	})
}
