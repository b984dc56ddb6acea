package agent

import (
	"encoding/json"
	mathrand "math/rand/v2"
	"strconv"
	"testing"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/sites"
	"skerry.dev/skerry/meta"
)

// signatureTag returns the tag for the signature of the image 1.
func signatureTag() string { return string(meta.AttachedTags(image("=1").Digest)[1]) }

// wantSigned gives the site one rollout of a=1 for each attachment, which is given as TAG=CONTENT.
func (w *world) wantSigned(attachments ...string) api.CentreStatus {
	w.t.Helper()
	i := image("a=1")
	doc, err := json.Marshal(sites.Revision{Images: []sites.Image{i}})
	w.must(err)
	revision := digest.FromBytes(doc)
	w.state.Counter++
	w.state.State, w.state.DesiredState = revision, &sites.DesiredState{Site: "ship"}
	for n, text := range attachments {
		a := api.Attachment{Digest: image(text).Digest, Tag: image(text).Tag}
		list, docs, err := sites.List{i.Ref(): {Manifests: []api.Attachment{a}}}.Encode()
		w.must(err)
		w.must(w.revisions.Lists.Store(w.t.Context(), list, docs))
		w.state.Rollouts = append(w.state.Rollouts, sites.Rollout{Name: strconv.Itoa(n), Revision: revision, Attached: list})
	}
	w.term.turns = []string{"0", "1"}
	return w.follow(sites.Documents{revision: doc})
}

func TestAnImageGetsItsTagAfterItsAttachments(t *testing.T) {
	w, bare := newWorld(t), string(meta.AttachedTags(image("=1").Digest)[0])
	w.is(w.wantSigned(signatureTag()+"=lost"), "Failed", "has not sent its part "+signatureTag(), "")
	w.refused = image("=2").Digest
	w.is(w.wantSigned(bare+"=2"), "Failed", bare+": not signed", "")
	w.refused = ""
	w.is(w.wantSigned(signatureTag()+"=2"), "Ready", "", "a=1 "+signatureTag()+"=2")
	var set sites.Set
	w.must(w.Protect(&set))
	if !set.Manifest("app", image("=2").Digest) || !set.Tag("app", meta.Tag(signatureTag())) {
		t.Error("the signature is not protected")
	}
	w.is(w.wantSigned(signatureTag()+"=3"), "Ready", "", "a=1 "+signatureTag()+"=3")
	if _, _, err := w.Meta.StatManifest("app", image("=2").Digest); !meta.Absent(err) {
		t.Errorf("the replaced signature is still here: %v", err)
	}
}

// TestALocalTagWinsAndThenTheFirstRollout changes one signature at random, in two rollouts and at the site.
func TestALocalTagWinsAndThenTheFirstRollout(t *testing.T) {
	w, random := newWorld(t), mathrand.New(mathrand.NewPCG(1, 2))
	signature := func() string { return signatureTag() + "=" + strconv.Itoa(2+random.IntN(3)) }
	has, local := "", false
	for range 60 {
		switch step := random.IntN(5); {
		case step == 0:
			w.push(signatureTag(), "own")
			local = true
		case step <= 2 && has != "":
			drop := meta.TagMove{Repo: "app", Tag: image(has).Tag, Was: image(has).Digest}
			w.must(w.Meta.MoveTags(t.Context(), []meta.TagMove{drop}, "ann"))
			local = false
		}
		has = signature()
		row, note := w.wantSigned(has, signature()), ""
		if local {
			has, note = signatureTag()+"=own", "is a local tag"
		}
		w.is(row, "Ready", note, "a=1 "+has)
	}
}

func TestASiteWithoutAListAsksForOne(t *testing.T) {
	w := newWorld(t)
	w.wantSigned(signatureTag() + "=2")
	w.state.Rollouts[0].Attached = ""
	w.is(w.follow(nil), "Ready", "upgrade the centre", "a=1 "+signatureTag()+"=2")
	if p, err := w.pass(t.Context()); err != nil || !p.report.Unlisted {
		t.Errorf("the report does not ask for the full state, or: %v", err)
	}
}
