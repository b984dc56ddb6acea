package agent

import (
	"errors"
	"testing"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/sites"
	"skerry.dev/skerry/meta"
)

// push stores an image with its tag, as a person at the site does.
func (w *world) push(text, content string) {
	w.t.Helper()
	i := image(text + "=" + content)
	w.must(w.Meta.PutManifest(w.t.Context(), meta.PutManifest{
		Repo: i.Repository, Digest: i.Digest, MediaType: "x", Payload: payload(content), Tags: []meta.Tag{i.Tag},
		Actor: "ann",
	}))
}

func (w *world) keepsFirstImage() {
	w.t.Helper()
	if _, _, err := w.Meta.StatManifest("app", image("=1").Digest); err != nil {
		w.t.Fatalf("the first image: %v", err)
	}
}

func TestWhatPeopleAtTheSiteHaveSetIsTheirs(t *testing.T) {
	w := newWorld(t)
	w.push("own", "1")
	w.must(w.Meta.MoveTags(t.Context(), []meta.TagMove{{Repo: "app", Tag: "own", Was: image("=1").Digest}}, "ann"))
	w.is(w.want("a=1 b=2 c=3 d=3"), "Ready", "", "a=1 b=2 c=3 d=3")
	w.must(w.Meta.MoveTags(t.Context(), []meta.TagMove{
		{Repo: "app", Tag: "pin", To: image("=2").Digest},
		{Repo: "app", Tag: "c", Was: image("=3").Digest, To: image("=2").Digest},
	}, "ann"))
	w.is(w.want("a=1 b=2 c=3 d=4"), "Failed", "app:c is a local tag", "a=1 b=2 c=2 d=4 pin=2")
	w.want("a=1 b=2 c=2 d=4")
	w.is(w.want("d=4"), "Ready", "names it", "c=2 d=4 pin=2")
	w.keepsFirstImage()
	one := api.Withdrawal{ID: "x", Repository: "app", Digest: image("=1").Digest}
	two := api.Withdrawal{ID: "y", Repository: "app", Digest: image("=2").Digest}
	w.is(w.want("d=4", one, two), "Ready", "no rollout has brought it", "c=2 d=4 pin=2")
	w.keepsFirstImage()
}

func TestAnImageStaysThatAPodNamesByItsDigest(t *testing.T) {
	w := newWorld(t)
	w.want("a=1")
	w.pods.Add([]sites.Image{image("other=1")})
	w.is(w.want("a=2"), "Ready", "pods use it", "a=2")
	w.keepsFirstImage()
}

func TestATagStaysThatAPodNames(t *testing.T) {
	w := newWorld(t)
	w.want("a=1 b=1")
	w.pods.Add([]sites.Image{image("b=unknown")})
	w.is(w.want("a=1"), "Ready", "app:b stays: pods use it", "a=1 b=1")
}

func TestARolloutThatIsCreatedAgainRemovesNothing(t *testing.T) {
	w := newWorld(t)
	w.want("a=1")
	earlier := w.state.Rollouts[0].Revision
	doc, err := w.revisions.JSON(earlier)
	w.must(err)
	w.want("a=1 b=2")
	w.state.Rollouts = []sites.Rollout{{Name: "base", ID: "another", Revision: earlier}}
	w.must(w.storeState(t.Context(), "ship", w.state, map[digest.Digest][]byte{earlier: doc}))
	p, err := w.pass(t.Context())
	w.must(err)
	w.is(p.status(), "Ready", "", "a=1 b=2")
}

func TestNoImageIsRemovedWhileDeletionIsSuspended(t *testing.T) {
	w := newWorld(t)
	w.want("a=1")
	w.Meta.SuspendDeletion(errors.New("the nodes differ"))
	w.is(w.want("a=2"), "Ready", "deletion is suspended", "a=2")
	w.keepsFirstImage()
	w.Meta.SuspendDeletion(nil)
	w.want("a=2")
	if _, _, err := w.Meta.StatManifest("app", image("=1").Digest); !meta.Absent(err) {
		t.Errorf("the image is still here: %v", err)
	}
}

func TestNoTagIsDroppedWhileDeletionIsSuspended(t *testing.T) {
	w := newWorld(t)
	w.want("a=1")
	w.Meta.SuspendDeletion(errors.New("the nodes differ"))
	w.is(w.want("b=2"), "Ready", "deletion is suspended", "a=1 b=2")
	w.Meta.SuspendDeletion(nil)
	w.is(w.want("b=2"), "Ready", "", "b=2")
}
