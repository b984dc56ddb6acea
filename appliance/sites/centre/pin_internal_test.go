package centre

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/registry"
	"skerry.dev/skerry/appliance/sites"
	"skerry.dev/skerry/meta"
)

func (w world) hasHistory(want string) {
	w.t.Helper()
	all, err := w.RolloutHistory(w.t.Context(), "base")
	w.must(err)
	var lines []string
	for _, r := range all {
		lines = append(lines, r.Summary())
	}
	if got := strings.Join(lines, "; "); got != want {
		w.t.Errorf("the history is %q, want %q", got, want)
	}
}

// The model is a stack: a promotion pushes a version, and an undo pops one.
func TestUndoNeverReturnsToAnUndoneRelease(t *testing.T) {
	for seed := range uint64(4) {
		withRollout(t, newestOne, func(w world) {
			w.t.Log("seed", seed)
			random := rand.New(rand.NewPCG(seed, 0))
			w.setRollout("try", `"images":[`+newestOne+`]`)
			w.release("1.0")
			w.must(w.pin(api.PinSet, ""))
			stack := []string{"1.0"}
			for next := 1; next < revisionsKept; {
				switch step := random.IntN(5); {
				case step == 0:
					w.sign(w.base().images[0].Digest)
				case step < 3:
					version := fmt.Sprint("1.", next)
					next++
					w.release(version)
					w.sends(stack[len(stack)-1])
					w.must(w.pin(api.PinPromote, "try"))
					stack = append(stack, version)
				case len(stack) == 1:
					w.rejects(w.pin(api.PinUndo, ""), "no earlier revision")
				default:
					w.must(w.pin(api.PinUndo, ""))
					stack = stack[:len(stack)-1]
				}
				w.sends(stack[len(stack)-1])
			}
		})
	}
}

func TestAPinTakesLateSignaturesButNoReplacement(t *testing.T) {
	withRollout(t, newestOne, func(w world) {
		bad := w.release("1.0 1.1")
		w.must(w.pin(api.PinSet, ""))
		pin := w.base().Spec.Revision
		for n := range revisionsKept + 1 {
			signature := w.push(fmt.Sprint(n), nil, meta.AttachedTags(bad)[1])
			if got := w.base().images[0].Extras; len(got) != 1 || got[0] != signature {
				w.t.Fatalf("the pinned image has the extras %v", got)
			}
		}
		w.hasHistory("app +1.1 -1.0 (pinned); app +1.0")
		w.withdraws("app:1.1", "is pinned")
		w.sends("1.1 Degraded paused")
		w.must(w.pin(api.PinUndo, ""))
		w.rejects(w.pin(api.PinSet, pin.Encoded()[:6]), "is withdrawn")
		w.release("1.2")
		w.sends("1.0")
		w.must(w.pin(api.PinClear, ""))
		w.hasHistory("app +1.2 -1.0 (current); app +1.1 -1.0 (skipped, has a withdrawn image); app +1.0")
	})
}

func TestTheAdviceForAWithdrawnPinWorks(t *testing.T) {
	withRollout(t, `{"repository":"app","newest":2}`, func(w world) {
		w.release("0.9 1.0 1.1 1.2")
		w.must(w.pin(api.PinSet, ""))
		w.withdraws("app:1.2", "rollout undo base")
		w.withdraws("app:1.1", "rollout unpin base")
		var disk api.SiteDisk
		addSurprises(&disk, "ship", []*rollout{w.base()})
		if len(disk.Notes) != 1 || !strings.Contains(disk.Notes[0], "pin another revision") {
			w.t.Errorf("a disk has the notes %q", disk.Notes)
		}
		w.must(w.pin(api.PinClear, ""))
		w.sends("0.9 1.0")
	})
}

func TestUndoAndResumeAtARestoredCentreSayThatSitesWait(t *testing.T) {
	withRollout(t, newestOne, func(w world) {
		ctx := w.t.Context()
		w.release("1.0 1.1")
		_, _, err := w.begin(ctx)
		w.must(err)
		w.must(w.Meta.EndEpoch(ctx, w.Now()))
		got, err := w.PinRollout(ctx, api.RolloutPin{Name: "base", Action: api.PinUndo})
		if err != nil || got.Waits != sites.HeldProblem {
			w.t.Errorf("the undo returns %+v, %v", got, err)
		}
		resumed, err := w.ChangeRollout(ctx, api.RolloutChange{Name: "base"})
		if err != nil || resumed.Waits != sites.HeldProblem {
			w.t.Errorf("the resume returns %+v, %v", resumed, err)
		}
		w.must(w.endHold(ctx))
		w.sends("1.0")
	})
}

func TestBadPinsChangeNothing(t *testing.T) {
	withRollout(t, newestOne, func(w world) {
		w.rejects(w.pin(api.PinSet, ""), "no revision yet")
		deleted := w.release("1.0")
		w.release("1.1")
		w.must(w.Meta.DeleteManifest(w.t.Context(), "app", deleted, "ann"))
		w.rejects(w.pin(api.PinUndo, ""), "was deleted here")
		w.rejects(w.pin(api.PinSet, "1"), "too short")
		w.rejects(w.pin(api.PinSet, "1.1.0"), "has no revision")
		w.rejects(w.pin(api.PinPromote, "base"), "to itself")
		w.rejects(w.pin(api.PinPromote, "typo"), "no rollout")
		w.rejects(w.pin("", ""), "expected pin")
		_, err := w.PinRollout(w.t.Context(), api.RolloutPin{Name: "base", Action: api.PinSet, Expect: deleted})
		w.rejects(err, "changed meanwhile")
		w.release("1.2")
		w.setRollout("base", fmt.Sprintf(`"images":[%s],"revision":%q`, newestOne, digest.FromString("unknown")))
		w.release("1.3")
		w.sends("1.2 Degraded")
	})
}

func TestAPromotionWaitsForGuardsAndPauses(t *testing.T) {
	withRollout(t, newestOne, func(w world) {
		w.setRollout("try", `"images":[{"repository":"other"}]`)
		w.release("1.0 1.1 other:1")
		w.must(w.pin(api.PinPromote, "try"))
		w.sends("1.1 Waiting")
		w.must(w.pin(api.PinUndo, ""))
		w.sends("1.1")
		w.setPaused(true)
		w.must(w.pin(api.PinPromote, "try"))
		w.sends("1.1 paused")
		w.setPaused(false)
		w.sends("1.1 Waiting")
		w.setPaused(false)
		w.sends("other:1")
	})
}

func TestPruningSparesThePreviousRevision(t *testing.T) {
	withRollout(t, newestOne, func(w world) {
		w.release("1 2 3 4 5 6 7 8 9 10 11 12")
		h := w.base().history
		if len(h.Entries) != revisionsKept {
			w.t.Errorf("the history has %d entries", len(h.Entries))
		}
		h.Entries = nil // as an earlier release writes it
		w.must(historyKind.PutCompressed(w.t.Context(), w.Meta, "", "base", h))
		var set sites.Set
		w.must(w.Protect(&set))
		if set.Tag("app", "10") || !set.Tag("app", "11") || !set.Tag("app", "12") {
			w.t.Errorf("protected: %v", set)
		}
	})
}

func TestASiteReadsOnlyTheTagsOfItsRevision(t *testing.T) {
	withRollout(t, `{"repository":"app"}`, func(w world) {
		d := w.release("v1,stable")
		w.must(w.pin(api.PinSet, ""))
		w.release("next,stable")
		for path, want := range map[string]bool{
			"/v2/app/manifests/v1":                    true,
			"/v2/app/manifests/" + d.String():         true,
			"/v2/app/blobs/" + d.String():             true,
			"/v2/app/referrers/" + d.String():         true,
			"/v2/app/manifests/sha256-" + d.Encoded(): true,
			"/v2/app/manifests/next":                  false,
			"/v2/app/manifests/stable":                false,
			"/v2/app/tags/list":                       false,
			"/files/app:next/manifests/v1":            false,
			"/files/app:next/blobs/" + d.String():     false,
		} {
			r := httptest.NewRequest(http.MethodGet, path, nil)
			r.Header.Set("Authorization", "Bearer "+shipSecret)
			_, err := w.Authorizer(nil).Authorize(nil, r, registry.Access{Repo: "app", Action: registry.Pull})
			if (err == nil) != want {
				w.t.Errorf("%s: got %v, want allowed = %t", path, err, want)
			}
		}
	})
}
