package centre

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/sites"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

// withRollout runs a test in fake time, in a world whose rollout base has these entries in spec.images.
func withRollout(t *testing.T, entries string, test func(w world)) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		w.Apply = func(_ context.Context, doc []byte) error {
			var o resource.RolloutObject
			err := json.Unmarshal(doc, &o)
			w.put(resource.RolloutKind, o.Name, string(doc)) //nolint:contextcheck // it uses the test's context
			return err
		}
		w.setRollout("base", `"images":[`+entries+`]`)
		test(w)
	})
}

func (w world) setRollout(name, spec string) {
	w.put(resource.RolloutKind, name, fmt.Sprintf(`{"metadata":{"name":%q},"spec":{%s}}`, name, spec))
}

// release pushes images one after the other, and returns the last one. Each word is [REPOSITORY:]TAG[,TAG].
func (w world) release(words string) digest.Digest {
	w.t.Helper()
	return w.releaseAs("ann", words)
}

func (w world) releaseAs(actor, words string) (d digest.Digest) {
	w.t.Helper()
	for word := range strings.FieldsSeq(words) {
		now := <-time.After(time.Second)
		m := meta.PutManifest{Repo: "app", MediaType: ocispec.MediaTypeImageIndex, Actor: actor}
		if repo, tags, named := strings.Cut(word, ":"); named {
			m.Repo, word = meta.RepoName(repo), tags
		}
		for tag := range strings.SplitSeq(word, ",") {
			m.Tags = append(m.Tags, meta.Tag(tag))
		}
		m.Payload = fmt.Appendf(nil, `{"manifests":[],"annotations":{"time":"%d"}}`, now.Unix())
		d = digest.FromBytes(m.Payload)
		m.Digest = d
		w.must(w.Meta.PutManifest(w.t.Context(), m))
		w.must(w.resolveAll(w.t.Context()))
	}
	return d
}

func (w world) base() *rollout {
	w.t.Helper()
	r, err := w.resolved(w.t.Context(), "base")
	w.must(err)
	return r
}

// sends checks the tags of the rollout base, followed by its stall and by "paused" if sites get it as paused.
func (w world) sends(want string) {
	w.t.Helper()
	r := w.base()
	var words []string
	for _, i := range r.images {
		words = append(words, strings.TrimPrefix(i.String(), "app:"))
	}
	if r.history.State != "" {
		words = append(words, r.history.State)
	}
	if w.sync(sites.Report{}).Rollouts[0].Paused {
		words = append(words, "paused")
	}
	if got := strings.Join(words, " "); got != want {
		w.t.Fatalf("the rollout sends %q, want %q; %s", got, want, r.history.Problem)
	}
}

// withdraws withdraws an image, and checks a part of the warnings. "" means that there must be none.
func (w world) withdraws(image, warning string) {
	w.t.Helper()
	result, err := w.Withdraw(w.t.Context(), api.WithdrawRequest{Image: image})
	w.must(err)
	if got := strings.Join(result.Warnings, "\n"); !strings.Contains(got, warning) || warning == "" && got != "" {
		w.t.Errorf("withdraw %s warns %q, want %q", image, got, warning)
	}
}

// pin changes the pin of the rollout base. argument is the revision, or the rollout to promote.
func (w world) pin(action, argument string) error {
	_, err := w.PinRollout(w.t.Context(), api.RolloutPin{Name: "base", Action: action, Revision: argument, From: argument})
	return err
}

func (w world) setPaused(paused bool) {
	w.t.Helper()
	_, err := w.ChangeRollout(w.t.Context(), api.RolloutChange{Name: "base", Pause: paused})
	w.must(err)
}

func (w world) rejects(err error, want string) {
	w.t.Helper()
	if err == nil || !strings.Contains(err.Error(), want) {
		w.t.Errorf("got the error %v, want %q", err, want)
	}
}
