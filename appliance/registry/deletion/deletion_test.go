package deletion_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/registry/deletion"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/meta/metatest"
)

const repo = "team/app"

// all names the manifests of a new world. A manifest's payload is its name.
const all = "arm one sbom shared sig two"

// A world is a repository with two indexes, which have their names as tags:
//
//	one  lists arm and shared; sig is its signature under a tag of cosign, and sbom refers to arm
//	two  lists shared
type world struct {
	t     *testing.T
	store *meta.Store
}

func newWorld(t *testing.T) *world {
	w := &world{t, metatest.Open(t)}
	w.put("arm", meta.PutManifest{})
	w.put("shared", meta.PutManifest{})
	w.put("sbom", meta.PutManifest{Subject: of("arm")})
	w.index("one", "arm", "shared")
	w.index("two", "shared")
	w.put("sig", meta.PutManifest{Tags: []meta.Tag{meta.Tag("sha256-" + of("one").Encoded() + ".sig")}})
	return w
}

func of(name string) digest.Digest { return digest.FromString(name) }

func (w *world) must(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

func (w *world) put(name string, m meta.PutManifest) {
	w.t.Helper()
	m.Repo, m.Digest, m.Payload, m.Actor = repo, of(name), []byte(name), "ann"
	if m.MediaType = ocispec.MediaTypeImageManifest; m.Manifests != nil {
		m.MediaType = ocispec.MediaTypeImageIndex
	}
	w.must(w.store.PutManifest(w.t.Context(), m))
}

func (w *world) index(name string, parts ...string) {
	w.t.Helper()
	m := meta.PutManifest{Tags: []meta.Tag{meta.Tag(name)}}
	for _, part := range parts {
		m.Manifests = append(m.Manifests, of(part))
	}
	w.put(name, m)
}

// plan decides about the deletion of tags.
func (w *world) plan(used meta.InUse, tags ...meta.Tag) *deletion.Plan {
	w.t.Helper()
	held, err := w.store.StoredManifests(repo, false)
	w.must(err)
	rules, err := w.store.TagRules()
	w.must(err)
	p := deletion.NewPlan(repo, held, rules, used)
	p.Decide(deletion.Choice{Tag: func(t meta.Tag) (chosen, exactly bool) {
		return slices.Contains(tags, t), slices.Contains(tags, t)
	}})
	return p
}

func (w *world) run() *deletion.Run {
	return &deletion.Run{Meta: w.store, Actor: "ann", Done: func(deletion.Result) {}}
}

// wantLeft fails the test unless exactly these of the first manifests are not deleted.
func (w *world) wantLeft(want string) {
	w.t.Helper()
	left := slices.DeleteFunc(strings.Fields(all), func(name string) bool {
		_, _, err := w.store.StatManifest(repo, of(name))
		return err != nil
	})
	if got := strings.Join(left, " "); got != want {
		w.t.Errorf("left are %q, want %q", got, want)
	}
}

// inUse is the name of the one tag or manifest that Kubernetes uses.
type inUse string

func (u inUse) Manifest(_ meta.RepoName, d digest.Digest) bool { return d == of(string(u)) }
func (u inUse) Tag(_ meta.RepoName, t meta.Tag) bool           { return string(t) == string(u) }

func TestATagThatArrivesDuringTheDeletionKeepsItsImage(t *testing.T) {
	w := newWorld(t)
	run := w.run()
	run.Via = func(ctx context.Context, _ meta.RepoName, reference string, _ *digest.Digest) error {
		w.must(w.store.MoveTags(ctx, []meta.TagMove{{Repo: repo, Tag: "release", To: of("one")}}, "pipeline"))
		return deletion.Manifest(ctx, w.store, repo, digest.Digest(reference), "ann")
	}
	run.Done = func(did deletion.Result) {
		if did.Gone || !did.Spared() || len(did.Removed) > 0 {
			t.Errorf("the result is %+v, and gone is %t", did, did.Gone)
		}
	}
	w.must(run.Do(t.Context(), w.plan(nil, "one")))

	w.wantLeft(all)
	if tags, err := w.store.TagsOn(repo, of("one")); err != nil || !slices.Equal(tags, []meta.Tag{"one", "release"}) {
		t.Errorf("the image has the tags %q: %v", tags, err)
	}
}

func TestAnImageThatIsUsedAfterThePlanIsSpared(t *testing.T) {
	parts := []digest.Digest{of("arm"), of("shared")}
	for name, use := range map[string]func(*world){
		"a push by digest":  func(w *world) { w.put("one", meta.PutManifest{Manifests: parts}) },
		"a push of its tag": func(w *world) { w.index("one", "arm", "shared") },
		"a new index":       func(w *world) { w.index("three", "one") },
		"a pull":            func(w *world) { w.store.Pulled(repo, "", of("one")) },
		"a pull of a part":  func(w *world) { w.store.Pulled(repo, "", of("arm")) },
	} {
		for _, during := range []bool{false, true} {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t)
				run, spared := w.run(), false
				run.Done = func(did deletion.Result) { spared = spared || did.Digest == of("one") && did.Spared() }
				watch, err := deletion.NewWatch(t.Context(), w.store, func(context.Context) ([]string, error) { return nil, nil })
				w.must(err)
				run.Watch = watch
				p := w.plan(nil, "one")
				synctest.Sleep(time.Second)

				if once := sync.OnceFunc(func() { use(w) }); during {
					run.Via = func(ctx context.Context, _ meta.RepoName, reference string, _ *digest.Digest) error {
						once()
						return deletion.Manifest(ctx, w.store, repo, digest.Digest(reference), "ann")
					}
				} else {
					once()
				}
				w.must(run.Do(t.Context(), p))

				w.wantLeft(all)
				pushes, err := w.store.LastPushes(repo)
				if push, tagged := pushes["one"]; err != nil || !tagged || push.Restored || !spared {
					t.Errorf("%s, during the deletion %t: spared is %t, and the tag is %+v (%v)", name, during, spared, push, err)
				}
			})
		}
	}
}

func TestAnIndexRecallsAnImageThatARuleHasDeleted(t *testing.T) {
	for byRule, left := range map[bool]string{true: all, false: "shared two"} {
		w := newWorld(t)
		w.must(w.run().Do(t.Context(), w.plan(nil, "one")))
		w.index("three", "one")
		isByRule := func(meta.RepoName, digest.Digest) (bool, error) { return byRule, nil }
		w.must(deletion.Recall(t.Context(), w.store, repo, []digest.Digest{of("one")}, isByRule, "ann"))

		w.wantLeft(left)
		if _, err := w.store.ResolveTag(repo, "one"); !meta.Absent(err) {
			t.Errorf("the deleted tag is back: %v", err)
		}
	}
}

func TestAnIndexIsRefusedBeforeItsPushIfItsPartsDoNotFit(t *testing.T) {
	w := newWorld(t)
	w.must(w.run().Do(t.Context(), w.plan(nil, "one")))
	parts, isByRule := []digest.Digest{of("one")}, func(meta.RepoName, digest.Digest) (bool, error) { return true, nil }
	w.must(deletion.CheckRecall(w.store, repo, parts, isByRule))

	w.must(w.store.SetQuotas(t.Context(), []meta.Quota{{Name: "q", Repository: repo, Bytes: 1}}, "ann"))
	if err := deletion.CheckRecall(w.store, repo, parts, isByRule); !errors.As(err, new(*meta.QuotaError)) {
		t.Errorf("with a full quota: %v", err)
	}
}

func TestADryRunRestoresNothing(t *testing.T) {
	w := newWorld(t)
	held, err := w.store.StoredManifests(repo, false)
	w.must(err)
	p := deletion.NewPlan(repo, held, nil, nil)
	p.Decide(deletion.Choice{Manifest: func(d digest.Digest) (bool, bool) { return d == of("sbom"), d == of("sbom") }})
	w.must(w.store.MoveTags(t.Context(), []meta.TagMove{{Repo: repo, Tag: "late", To: of("sbom")}}, "bob"))
	w.must(w.store.DeleteManifest(t.Context(), repo, of("sbom"), "bob"))

	run := w.run()
	run.DryRun = true
	w.must(run.Do(t.Context(), p))
	w.wantLeft("arm one shared sig two")
}

func TestAnImageTakesAlongWhatNothingElseNeeds(t *testing.T) {
	for name, c := range map[string]struct {
		tags          []meta.Tag
		used          meta.InUse
		protected     string
		left, refusal string
	}{
		"one image":          {tags: []meta.Tag{"one"}, left: "shared two"},
		"the other image":    {tags: []meta.Tag{"two"}, left: "arm one sbom shared sig"},
		"both images":        {tags: []meta.Tag{"one", "two"}, left: ""},
		"image in use":       {tags: []meta.Tag{"one"}, used: inUse("one"), left: all, refusal: "uses the image"},
		"platform in use":    {tags: []meta.Tag{"one"}, used: inUse("arm"), left: all, refusal: "uses the image"},
		"protected tag":      {tags: []meta.Tag{"one"}, protected: "one", left: all, refusal: "skerry tag unprotect"},
		"protected artifact": {tags: []meta.Tag{"one"}, protected: "*.sig", left: "shared sig two", refusal: "protected"},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			if c.protected != "" {
				w.must(w.store.SetTagRules(t.Context(), []meta.TagRule{{Repositories: repo, Tags: c.protected}}, "ann"))
			}
			p := w.plan(c.used, c.tags...)
			w.must(w.run().Do(t.Context(), p))
			w.wantLeft(c.left)
			if (len(p.Refused) == 0) != (c.refusal == "") ||
				c.refusal != "" && !strings.Contains(p.Refused[0].Err.Error(), c.refusal) {
				t.Errorf("refused %v, want %q", p.Refused, c.refusal)
			}
		})
	}
}

func TestAPartCannotBeDeletedAlone(t *testing.T) {
	w := newWorld(t)
	err := deletion.Manifest(t.Context(), w.store, repo, of("arm"), "ann")
	if !errors.Is(err, deletion.ErrPart) || !strings.Contains(err.Error(), repo+":one") {
		t.Errorf("got %v, want ErrPart with the name of the image", err)
	}
	w.wantLeft(all)
}

func TestADryRunReportsEverythingAndDeletesNothing(t *testing.T) {
	w, gone := newWorld(t), 0
	run := deletion.Run{Meta: w.store, DryRun: true, Done: func(r deletion.Result) {
		if r.Gone {
			gone++
		}
	}}
	w.must(run.Do(t.Context(), w.plan(nil, "one")))
	if w.wantLeft(all); gone != 4 {
		t.Errorf("%d manifests would go, want 4", gone)
	}
}

func TestAnImageThatIsTaggedAfterThePlanStaysWithItsParts(t *testing.T) {
	w := newWorld(t)
	p := w.plan(nil, "one")
	w.put("one", meta.PutManifest{Tags: []meta.Tag{"new"}, Manifests: []digest.Digest{of("arm"), of("shared")}})
	w.must(w.run().Do(t.Context(), p))
	w.wantLeft(all)
	if tags, err := w.store.TagsOn(repo, of("one")); err != nil || !slices.Equal(tags, []meta.Tag{"new"}) {
		t.Errorf("tags %q %v, want only the new one", tags, err)
	}
}

func TestPartsStayUntilTheirUseIsKnown(t *testing.T) {
	w := newWorld(t)
	w.must(deletion.Manifest(t.Context(), w.store, repo, of("one"), "ann"))
	silent := func(context.Context) (meta.InUse, error) { return nil, context.DeadlineExceeded }
	if err := w.run().Parts(t.Context(), repo, of("one"), silent); !errors.Is(err, deletion.ErrUseUnknown) {
		t.Errorf("got %v, want ErrUseUnknown", err)
	}
	w.wantLeft("arm sbom shared sig two")
	unused := func(context.Context) (meta.InUse, error) { return inUse(""), nil }
	w.must(w.run().Parts(t.Context(), repo, of("one"), unused))
	w.wantLeft("shared two")
}

func TestAnImageComesBackWithWhatWentAlong(t *testing.T) {
	w := newWorld(t)
	w.must(w.run().Do(t.Context(), w.plan(nil, "one", "two")))
	w.wantLeft("")
	_, err := deletion.Restore(t.Context(), w.store, repo, []digest.Digest{of("one")}, "ann")
	w.must(err)
	w.wantLeft("arm one sbom shared sig")
}

func TestANewIndexRecallsAPartThatWentWithAnotherImage(t *testing.T) {
	w := newWorld(t)
	w.must(w.run().Do(t.Context(), w.plan(nil, "one")))
	w.index("three", "arm")
	w.must(deletion.Recall(t.Context(), w.store, repo, []digest.Digest{of("arm")}, nil, "ann"))
	w.wantLeft("arm sbom shared two")
}

func TestAPausedRunFinishesOnlyTheImagesThatAreGone(t *testing.T) {
	w := newWorld(t)
	run := w.run()
	run.Pause = func(context.Context) bool {
		w.wantLeft("shared two") // during the pause, a push may need the parts of an image again
		return true
	}

	w.must(run.Do(t.Context(), w.plan(nil, "one", "two")))
	w.wantLeft("shared two")
}
