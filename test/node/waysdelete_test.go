package node_test

import (
	"errors"
	"net/http"
	"strings"
	"testing"
	"time"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/meta"
)

// A way to deletion has had its effect when the repository has lost the good image.
func TestEachWayToDeletionObeysEachRule(t *testing.T) {
	t.Parallel()
	rules := []wayRule{
		{name: "immutable", set: immutableRule.set},
		readOnlyRule,
		{name: "last pass", gate: "failOn: high"},
		{name: "pods", pods: true, set: func(w *wayWorld) {
			waitFor(w.t, func() error {
				_, stale, err := w.a.Parts().Kubernetes.Needed(w.t.Context())
				return errors.Join(stale, err)
			})
		}},
		{name: "rollout", set: func(w *wayWorld) {
			w.rollOut()
			eventually(w.t, "the rollout has the image", func() bool {
				sent, err := w.a.Parts().Sites.AsCentre.Sent()
				return err == nil && sent["base"] != nil && sent["base"].Manifest(w.repo, w.good.Digest)
			})
		}},
		{name: "scan database", set: func(w *wayWorld) { w.apply(strings.Replace(idleScanner, "none:2", w.stable(), 1)) }},
	}
	checkWays(t, waysToDeletion(), rules, func(w *wayWorld) (bool, string) {
		_, _, err := w.a.Parts().Meta.StatManifest(w.repo, w.good.Digest)
		return meta.Absent(err), ""
	})
}

func waysToDeletion() []way {
	all := cells{
		"immutable": obeys, "read-only": obeys, "last pass": obeys, "pods": obeys, "rollout": obeys, "scan database": obeys,
	}
	named := all.except(cells{"last pass": exempt("a user has named the image")})
	removed := named.except(cells{"scan database": exempt("the status warns, and scans use their unpacked copy")})
	kept := testedBy("appliance/storage/keep", "TestWhatEachDeletionKeeps")
	untagged, deleted := unrelated("it deletes no tagged image"), unrelated("the image was deleted before")
	layers, space := unrelated("it keeps manifests and tags"), unrelated("it changes no image, and a full disk needs it")
	const agent = "appliance/sites/agent"
	return []way{
		{name: "retention", prepare: deleteByRetention, cells: all},
		{name: "pruner", prepare: deleteByPruner, cells: all.except(cells{
			"immutable": untagged, "scan database": untagged, "rollout": kept,
		})},
		{name: "rm", prepare: deleteByCommand, cells: removed},
		{name: "DELETE", prepare: deleteByClient, cells: removed.except(cells{
			"pods":    exempt("the specification demands it; the parts of the image stay"),
			"rollout": exempt("the specification demands it; the rollout warns"),
		})},
		{name: "mv", prepare: deleteByMove, cells: named},
		{name: "eviction", cells: cells{
			"immutable": layers, "last pass": layers, "read-only": space, "pods": kept, "rollout": kept, "scan database": kept,
		}},
		{name: "gc", cells: cells{
			"immutable": deleted, "last pass": deleted, "scan database": deleted, "read-only": space,
			"pods": kept, "rollout": kept,
		}},
		{name: "site", cells: cells{
			"immutable":     testedBy(agent, "TestAWithdrawalOfAProtectedTagFailsAndRemovesTheOtherTags"),
			"pods":          testedBy(agent, "TestAnImageStaysThatAPodNamesByItsDigest"),
			"rollout":       testedBy(agent, "TestFormerImagesGoOnlyWhenAManagedSiteHasTheirReplacement"),
			"read-only":     testedBy("test/node", "TestEachWayInObeysEachRule"),
			"last pass":     testedBy("test/node", "TestEachWayInObeysEachRule"),
			"scan database": unrelated("the centre decides which database a rollout keeps"),
		}},
	}
}

func deleteByRetention(w *wayWorld) attempt {
	w.runGood()
	w.pushImage("team/app", "newer", w.bad)
	w.apply(retentionHead + `  - {repositories: [team/app], tags: ["*"], keep: {mostRecentlyPushedCount: 1}}`)
	return func() any { return both(w.client().Retain(w.t.Context(), api.RetentionRequest{})) }
}

func deleteByPruner(w *wayWorld) attempt {
	w.runGood()
	w.offerBad()
	q := api.PruneRequest{KeepTagRevisions: new(1), KeepYoungerThan: new(time.Duration)}
	return func() any { return both(w.client().Prune(w.t.Context(), q)) }
}

func deleteByCommand(w *wayWorld) attempt {
	w.runGood()
	q := api.ImagesRequest{Images: []string{"team/app@" + w.good.Digest.String()}}
	return func() any { return both(w.client().DeleteImages(w.t.Context(), q, func(api.ImagesReport) {})) }
}

func deleteByClient(w *wayWorld) attempt {
	w.runGood()
	return func() any {
		_, told := w.do(http.MethodDelete, "/v2/team/app/manifests/"+w.good.Digest.String(), "", nil)
		return told
	}
}

func deleteByMove(w *wayWorld) attempt {
	w.runGood()
	q := api.MoveRequest{Source: "team/app", Target: "lab/app"}
	return func() any { return both(w.client().MoveRepository(w.t.Context(), q)) }
}
