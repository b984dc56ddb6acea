package agent

import (
	"testing"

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

func (w *world) keeps(content string) {
	w.t.Helper()
	if _, _, err := w.Meta.StatManifest("app", image("="+content).Digest); err != nil {
		w.t.Fatalf("the image %s: %v", content, err)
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
	w.keeps("1")
	one := api.Withdrawal{ID: "x", Repository: "app", Digest: image("=1").Digest}
	two := api.Withdrawal{ID: "y", Repository: "app", Digest: image("=2").Digest}
	w.is(w.want("d=4", one, two), "Ready", "no rollout has brought it", "c=2 d=4 pin=2")
	w.keeps("1")
}

func TestAnImageStaysThatAPodNamesByItsDigest(t *testing.T) {
	w := newWorld(t)
	w.want("a=1")
	w.pods.Add([]sites.Image{image("other=1")})
	w.is(w.want("a=2"), "Ready", "pods use it", "a=2")
	w.keeps("1")
}
