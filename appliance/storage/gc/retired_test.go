package gc_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/images/edit"
	"skerry.dev/skerry/appliance/registry/deletion"
	"skerry.dev/skerry/appliance/storage/keep"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/test/rounds"
)

// A modelImage is what the model knows of one image.
type modelImage struct {
	name   string
	digest digest.Digest
	pushed time.Time // first

	inUse    time.Duration // from the first push to the last pull; 0 without a pull
	idle     time.Duration // since the last pull, while the registry ran
	unsure   time.Duration // how much of idle the registry may take for time off
	pinned   bool          // it was last pulled without a tag
	retired  bool          // retention has deleted its last tag, and nobody has asked for it since
	tagged   bool
	existing bool

	tags, formerTags []meta.Tag
}

// limit returns for how long the image must stay after its last pull.
func (i *modelImage) limit() time.Duration { return min(i.inUse, keep.CachedFor) }

// A retiredModel changes one repository at random. The node's rule keeps the newest tag.
type retiredModel struct {
	*node
	random *rand.Rand
	repo   meta.RepoName
	images []*modelImage
	seen   map[string]int // the outcomes, so that the test cannot pass without them
}

func TestRetiredImagesFollowTheModel(t *testing.T) {
	seen := map[string]int{}
	for seed := range uint64(rounds.Of(5, 100)) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				m := &retiredModel{node: startCache(t, resource.Upstream{}), repo: "own/0", seen: seen}
				m.random = rand.New(rand.NewPCG(seed, 0))
				m.allowMoves()
				m.store.SavePulls(t.Context())
				m.pushNew()

				steps := []func(){
					m.pushNew, m.pushNew, m.pull, m.pull, m.pull, m.retag, m.claim, m.load, m.retain, m.retain, m.retain,
					m.prune, m.undelete, m.move, m.idle, m.switchOff,
				}
				for range 200 {
					m.pass(time.Hour)
					steps[m.random.IntN(len(steps))]()
				}
			})
		})
	}

	for _, outcome := range []string{"retired", "deleted later", "claimed", "undeleted", "pruned"} {
		if seen[outcome] == 0 {
			t.Errorf("no image was %s: %v", outcome, seen)
		}
	}
}

func (*node) Needed(context.Context) (used meta.InUse, stale, err error) { return nil, nil, nil }
func (*node) Keepers(context.Context) ([]deletion.Keeper, error)         { return nil, nil }

func (n *node) allowMoves() {
	n.editor.Imports = n.gc
	n.editor.Move = edit.MoveConfig{
		UpstreamOf: func(meta.RepoName) (string, bool) { return "", false },
		InProject:  func(context.Context, meta.RepoName) (bool, error) { return false, nil },
		MayTag:     func(*http.Request, meta.RepoName, meta.RepoName, []meta.Tag, meta.Manifest) error { return nil },
		Moved:      func(context.Context, meta.RepoName, meta.RepoName, string) error { return nil },
	}
}

func (n *node) request() *http.Request {
	return httptest.NewRequestWithContext(n.t.Context(), http.MethodPost, "/", http.NoBody)
}

// pick returns one of the newest images that exist.
func (m *retiredModel) pick() *modelImage {
	existing := slices.DeleteFunc(slices.Clone(m.images), func(i *modelImage) bool { return !i.existing })
	return existing[len(existing)-1-m.random.IntN(min(len(existing), 4))]
}

func (m *retiredModel) pushNew() {
	i := &modelImage{name: fmt.Sprint("image ", len(m.images)), pushed: time.Now(), existing: true}
	m.images = append(m.images, i)
	m.tag(i)
}

func (m *retiredModel) retag() { m.tag(m.pick()) }

func (m *retiredModel) tag(i *modelImage) {
	i.digest = m.put(m.repo, "ann", i.name, []meta.Tag{meta.Tag(fmt.Sprint("v", m.random.IntN(20)))})
	i.retired, i.pinned = false, false
	m.observe(func(*modelImage) { m.t.Fatal("a push has deleted an image") })
}

func (m *retiredModel) pull() { m.pullOf(m.pick()) }

func (m *retiredModel) pullOf(i *modelImage) {
	m.store.Pulled(m.repo, "", i.digest)
	m.store.SavePulls(m.t.Context())
	i.inUse, i.idle, i.unsure, i.pinned = time.Since(i.pushed), 0, 0, !i.tagged
}

// claim is the HEAD of a client that may push.
func (m *retiredModel) claim() {
	i := m.pick()
	m.pullOf(i)
	if m.gc.Keep.IsRetired(m.repo, i.digest) {
		m.gc.Keep.Claim(m.t.Context(), m.repo, i.digest)
	}
	if i.retired {
		m.seen["claimed"]++
	}
	i.retired = false
}

// load imports an image that the repository has already.
func (m *retiredModel) load() {
	i := m.pick()
	m.must(m.gc.KeepImported(m.t.Context(), m.repo, "imported", i.digest))
	i.retired = false
}

func (m *retiredModel) undelete() {
	deleted, err := m.store.Deleted(m.repo)
	m.must(err)
	for _, d := range deleted {
		q := api.UndeleteRequest{Repository: m.repo, Digest: d.Digest}
		if d.Tag != "" {
			q = api.UndeleteRequest{Repository: m.repo, Tag: d.Tag}
		}
		if m.editor.Undelete(m.t.Context(), q, "ann") != nil { // the tag exists again, or the grace has ended
			continue
		}

		i := m.images[slices.IndexFunc(m.images, func(i *modelImage) bool { return i.digest == d.Digest })]
		i.existing, i.retired, i.pinned = true, false, false
		m.seen["undeleted"]++
		m.observe(func(*modelImage) { m.t.Fatal("an undelete has deleted an image") })
		return
	}
}

func (m *retiredModel) move() {
	to := m.repo + "0"
	_, err := m.editor.MoveRepository(m.request(), api.MoveRequest{Source: string(m.repo), Target: string(to)}, "ann")
	m.must(err)
	m.repo = to
}

func (m *retiredModel) idle() { m.pass(time.Duration(1+m.random.IntN(12)) * day) }

func (m *retiredModel) pass(d time.Duration) {
	m.runFor(d)
	for _, i := range m.images {
		i.idle += d
	}
}

func (m *retiredModel) switchOff() {
	m.offFor(time.Duration(1+m.random.IntN(20)) * day)
	for _, i := range m.images {
		i.unsure += day / 2 // the time since the last record
	}
}

// observe reads the images of the repository, and calls lost for each that has just been deleted.
func (m *retiredModel) observe(lost func(*modelImage)) {
	for _, i := range m.images {
		_, _, err := m.store.StatManifest(m.repo, i.digest)
		if i.existing && err != nil {
			lost(i)
			*i = modelImage{name: i.name, digest: i.digest, pushed: i.pushed} // a deletion forgets the pulls
		}
		tags, _ := m.store.TagsOn(m.repo, i.digest)
		for _, tag := range tags {
			if !slices.Contains(i.tags, tag) {
				m.reuse(tag)
				i.formerTags = append(i.formerTags, tag)
			}
		}
		i.tags, i.tagged = tags, len(tags) > 0
	}
}

// reuse notes that a tag is set. Its history may have lost the deletion, so its former images seem to be replaced now.
func (m *retiredModel) reuse(tag meta.Tag) {
	for _, i := range m.images {
		if slices.Contains(i.formerTags, tag) {
			i.pinned = false
		}
	}
}

func (m *retiredModel) retain() {
	report, err := m.editor.Retain(m.request(), api.RetentionRequest{}, "ann")
	m.must(err)

	wasTagged := slices.DeleteFunc(slices.Clone(m.images), func(i *modelImage) bool { return !i.tagged })
	m.observe(func(i *modelImage) {
		if i.idle < i.limit() || !i.tagged && !i.retired {
			m.t.Fatalf("retention has deleted %+v", *i)
		}
		if i.retired {
			m.seen["deleted later"]++
		}
	})

	for _, i := range m.images {
		forRevert := slices.ContainsFunc(report.Untagged, func(t api.RetainedTag) bool {
			return t.Digest == i.digest && strings.Contains(t.Reason, "previous image")
		})
		if i.existing && !i.tagged && slices.Contains(wasTagged, i) {
			i.retired = true
			m.seen["retired"]++
		}
		if i.retired && i.idle-i.unsure > i.limit()+time.Minute && !forRevert {
			m.t.Fatalf("retention has left %+v, and reports %+v", *i, report.Untagged)
		}
	}
}

func (m *retiredModel) prune() {
	m.pruneAfter(0, api.PruneRequest{})
	m.observe(func(i *modelImage) {
		if i.tagged || i.idle < i.limit() || i.pinned && i.idle < keep.CachedFor {
			m.t.Fatalf("the pruner has deleted %+v", *i)
		}
		m.seen["pruned"]++
	})

	for _, i := range m.images {
		if unused := i.inUse == 0 || i.idle-i.unsure > keep.CachedFor+time.Minute; i.existing && !i.tagged && unused {
			m.t.Fatalf("the pruner has left %+v", *i)
		}
	}
}

// The pruner counts no pull until ten minutes after a tag has gone, and a claim must not change that for the worse.
func TestThePrunerKeepsAnImageThatWasClaimedAfterItsTagWent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := startCache(t, resource.Upstream{})
		old := n.put(cachedRepo, "ann", "old", []meta.Tag{"v1"})
		n.runFor(time.Minute)
		n.store.Pulled(cachedRepo, "", old)
		n.put(cachedRepo, "ann", "new", []meta.Tag{"v2"})
		_, err := n.editor.Retain(n.request(), api.RetentionRequest{}, "ann")
		n.must(err)

		n.gc.Keep.Claim(t.Context(), cachedRepo, old)
		n.pruneAfter(80*day, api.PruneRequest{})
		n.wantKept(true, "after 80 days", cachedRepo, old)
		n.pruneAfter(20*day, api.PruneRequest{})
		n.wantKept(false, "after 100 days", cachedRepo, old)
		if records, err := keep.RetiredIn(n.store.DB, cachedRepo); err != nil || len(records) > 0 {
			t.Errorf("the records are %v, error %v", records, err)
		}
	})
}
