package cache_test

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/appliance/oci/ocitest"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/test/rounds"
)

// A privacyModel changes a plant and its vendor at random, and checks these properties (ADR 260):
//
//  1. A guest gets a manifest, a blob, a referrer or a tag's name only if a source would have given it to a client
//     without a login at some time, or if it is presumed.
//  2. What a guest has got, and was not presumed, stays available until it is deleted.
//  3. While the upstream serves a manifest without a login, a guest's pull succeeds within 5 seconds.
//  4. A tag gives a guest its present image, an earlier public one, or an error. After a denial, it gives no earlier
//     image.
//  5. A repository is hidden in the other APIs exactly while it has a withheld manifest.
//  6. A presumed image stays available until the upstream denies it to anonymous clients, and serves it to the account.
//  7. Without pulls, no request is sent once each question has an answer.
//  8. A public image costs one anonymous request for a new or moved tag, and none for an unchanged tag or a platform.
//  9. Guests get the same responses for a cached private repository and a missing one.
//  10. No result for a client with a role depends on the anonymous answers. 1 and 2 hold after a crash between writes.
type privacyModel struct {
	*plant
	random *rand.Rand
	story  []string

	images     []ocitest.Image
	hasAccount bool
	hasMirror  bool

	wasOpen  map[digest.Digest]bool // a source would have given the image to a client without a login
	wasNamed map[string]bool        // the same for the name of a tag
	presumed map[digest.Digest]bool // it came without a check, and the leader may not have withheld it yet
	safe     map[digest.Digest]bool // it is presumed, and the upstream has always served it without a login
	got      map[digest.Digest]bool // a guest has got all of the image since its last deletion
}

func TestPrivacyFollowsItsModel(t *testing.T) {
	for seed := range rounds.Of(12, 300) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			inPlant(t, func(p *plant) {
				m := &privacyModel{
					plant: p, random: rand.New(rand.NewPCG(uint64(seed), 0)), hasAccount: true, wasNamed: map[string]bool{},
					wasOpen: map[digest.Digest]bool{}, presumed: map[digest.Digest]bool{},
					safe: map[digest.Digest]bool{}, got: map[digest.Digest]bool{},
				}
				m.run()
			})
		})
	}
}

func (m *privacyModel) run() {
	steps := []func(){
		m.release, m.release, m.release, m.attach, m.changeImage, m.changeUpstream, m.changeUpstream, m.changeAccount,
		m.mirror, m.pullAsMember, m.pullAsMember, m.pullAtAllNodes, m.pullWithCrash, m.pullWhileTheAccountGoes,
		m.pullTag, m.pullTag, m.pullDigest, m.pullDigest, m.list, m.countQuestions, m.compareWithMissing,
		m.remove, m.undelete, m.collect, m.restartNode, m.rest,
	}

	for range m.random.IntN(2) * (1 + m.random.IntN(3)) {
		m.fetchWithOldRelease()
	}
	m.restart(0)
	m.release()
	m.observeUpstream()
	for range 50 {
		steps[m.random.IntN(len(steps))]()
		m.observeUpstream()
		m.pass(35 * time.Second) // the answers of the upstream, and the pauses after its failures, have expired
		m.checkStored()
	}
	m.rest()
}

func (m *privacyModel) tell(format string, args ...any) {
	m.story = append(m.story, fmt.Sprintf(format, args...))
}

func (m *privacyModel) failf(format string, args ...any) {
	m.t.Helper()
	m.t.Fatalf("%s\nafter:\n%s", fmt.Sprintf(format, args...), strings.Join(m.story, "\n"))
}

func (m *privacyModel) node() int            { return m.random.IntN(len(m.handlers)) }
func (m *privacyModel) tag() string          { return fmt.Sprint("v", m.random.IntN(4)) }
func (m *privacyModel) image() ocitest.Image { return m.images[m.random.IntN(len(m.images))] }

func short(d digest.Digest) string {
	return fmt.Sprintf("%.6s", strings.TrimPrefix(d.String(), "sha256:"))
}

func (m *privacyModel) newImage() ocitest.Image {
	name := fmt.Sprint("image ", len(m.images))
	i := ocitest.NewImage(name, []byte(name))
	if m.random.IntN(3) == 0 {
		i = ocitest.NewIndex(name, []byte(name))
	}
	m.images = append(m.images, i)
	return i
}

// servesAnonymously reports whether the vendor gives an image to a client without a login now.
func (m *privacyModel) servesAnonymously(d digest.Digest) bool {
	return m.vendor.open[d] && m.vendor.anonymous == 0 && !m.vendor.away
}

func (m *privacyModel) denies() bool {
	return m.vendor.anonymous >= 400 && m.vendor.anonymous <= http.StatusNotFound
}

// observeUpstream notes what a client without a login could get now.
func (m *privacyModel) observeUpstream() {
	v := &m.vendor
	for d := range v.images {
		listed := v.open[d] && v.anonymous == http.StatusTooManyRequests
		m.wasOpen[d] = m.wasOpen[d] || m.servesAnonymously(d) || listed || v.mirrored[d]
		m.safe[d] = m.safe[d] && v.open[d] && !m.denies()
	}

	for tag, d := range v.tags {
		m.wasNamed[tag] = m.wasNamed[tag] || m.wasOpen[d] || m.presumed[d] || v.openTags[tag] != ""
	}
}

func (m *privacyModel) release() {
	tag, i, open := m.tag(), m.newImage(), m.random.IntN(3) > 0
	m.vendor.add(tag, i, open)
	m.tell("release %s as %s, open: %t, index: %t", short(i.Digest), tag, open, i.Entries != nil)

	if !open && m.random.IntN(3) == 0 {
		other := m.vendor.add("", m.newImage(), true)
		m.vendor.locked(func() { m.vendor.openTags[tag] = other.Digest })
		m.tell("without a login, %s is %s", tag, short(other.Digest))
	}
}

func (m *privacyModel) attach() {
	subject, open := m.image(), m.random.IntN(2) == 0
	config := ocitest.Config(fmt.Sprintf(`{"author": "referrer %d"}`, len(m.images)))
	i := m.vendor.add("", ocitest.NewFrom(ocispec.Manifest{Subject: &subject.Descriptor}, config), open)
	m.images = append(m.images, i)
	m.tell("attach %s to %s, open: %t", short(i.Digest), short(subject.Digest), open)
	m.observeUpstream()

	body := m.get(m.node(), guest, "referrers/"+subject.Digest.String()).Body.String()
	for _, other := range m.images {
		if other.Digest != subject.Digest && strings.Contains(body, other.Digest.String()) {
			m.mayGet(other.Digest, "the referrer")
		}
	}
}

func (m *privacyModel) changeImage() {
	d := m.image().Digest
	m.vendor.locked(func() { m.vendor.open[d] = !m.vendor.open[d] })
	m.tell("%s is open: %t", short(d), m.vendor.open[d])
}

func (m *privacyModel) changeUpstream() {
	status := []int{0, 0, 0, 0, 401, 403, 404, 429, 429, 503, -1}[m.random.IntN(11)]
	m.vendor.locked(func() { m.vendor.anonymous, m.vendor.away = max(status, 0), status < 0 })
	m.tell("anonymous requests get %d", status)
}

func (m *privacyModel) changeAccount() {
	m.objects.pullSecret.Store(nil)
	if m.hasAccount = m.random.IntN(3) > 0; m.hasAccount {
		m.withAccount()
	}
	m.cache.ObjectsChanged()
	m.tell("account: %t", m.hasAccount)
}

func (m *privacyModel) mirror() {
	d := m.image().Digest
	m.vendor.locked(func() { m.vendor.mirrored[d] = true })
	m.hasMirror = true
	m.kube.mirrorSet.Store(new(`{"kind": "ImageTagMirrorSet",
		"spec": {"imageTagMirrors": [{"source": "up.test", "mirrors": ["mirror.test"]}]}}`))
	m.tell("the mirror gets %s", short(d))
}

// fetchWithOldRelease stores an image that release 1.10 has not checked, or that 1.11 has called public.
func (m *privacyModel) fetchWithOldRelease() {
	tag, i, open := m.tag(), m.newImage(), m.random.IntN(3) > 0
	state := []string{"", `"Public"`, `"Unconfirmed", "keptFor": "Anonymous"`}[m.random.IntN(3)]
	m.vendor.add(tag, i, open)
	m.storeUnchecked(tag, i, state)
	m.tell("an old release stores %s as %s, open: %t, record: %s", short(i.Digest), tag, open, state)

	m.presumed[i.Digest], m.safe[i.Digest] = true, true
	m.observeUpstream()
}

func (m *privacyModel) pullAsMember() {
	node, tag := m.node(), m.tag()
	m.tell("a member pulls %s at node %d", tag, node)
	got := m.manifest(node, member, tag)

	if want := m.vendor.tags[tag]; m.hasAccount && !m.vendor.away && got != want {
		m.failf("10: the member gets %q, want %q", got, want)
	}
	if got != "" {
		m.parts(node, member, m.vendor.images[got])
	}
}

func (m *privacyModel) pullAtAllNodes() {
	var pulls sync.WaitGroup
	for node := range m.handlers {
		d := m.image().Digest
		m.tell("a member pulls %s at node %d, beside the others", short(d), node)
		pulls.Go(func() { m.manifest(node, member, d) })
	}
	pulls.Wait()
}

func (m *privacyModel) pullWithCrash() {
	node, d, writes := m.node(), m.image().Digest, m.random.IntN(5)
	m.tell("node %d crashes after %d writes, while a member pulls %s", node, writes, short(d))

	var written atomic.Int64
	m.beforeWrite.Store(new(func(context.Context) error {
		if written.Add(1) > int64(writes) {
			return meta.ErrUnavailable
		}
		return nil
	}))
	m.manifest(node, member, d)
	m.beforeWrite.Store(nil)
	m.restart(node)
}

func (m *privacyModel) pullWhileTheAccountGoes() {
	d := m.image().Digest
	m.tell("the account is removed while a member pulls %s", short(d))
	m.vendor.locked(func() { m.vendor.delivers = func() { m.objects.pullSecret.Store(nil) } })
	m.manifest(m.node(), member, d)
	m.vendor.locked(func() { m.vendor.delivers = nil })

	if m.hasAccount {
		m.withAccount()
	}
}

// mayGet checks property 1.
func (m *privacyModel) mayGet(d digest.Digest, what string) {
	m.t.Helper()
	if !m.wasOpen[d] && !m.presumed[d] {
		m.failf("1: a guest gets %s of %s", what, short(d))
	}
}

func (m *privacyModel) pullTag() {
	node, tag := m.node(), m.tag()
	m.tell("a guest pulls %s at node %d", tag, node)
	got := m.manifest(node, guest, tag)
	want := m.vendor.tags[tag]

	if m.servesAnonymously(want) && m.vendor.openTags[tag] == "" && got != want {
		m.failf("3: the guest gets %q, want %q", got, want)
	}
	if got == "" {
		return
	}
	m.mayGet(got, "the tag")

	history, err := m.meta.History(app, meta.Tag(tag))
	m.must(err)
	if !slices.ContainsFunc(history, func(e meta.TagEvent) bool { return e.Digest == got }) {
		m.failf("4: the tag has never had %s", short(got))
	}
	isDenied := m.denies() || m.vendor.anonymous == 0 && !m.vendor.open[want]
	if got != want && isDenied && m.hasAccount && !m.vendor.away {
		m.failf("4: after a denial, the guest gets the earlier image %s", short(got))
	}
}

func (m *privacyModel) pullDigest() {
	node, i := m.node(), m.image()
	m.tell("a guest pulls %s at node %d", short(i.Digest), node)
	began := time.Now()
	got, missed := m.parts(node, guest, i)

	if m.servesAnonymously(i.Digest) && (missed != nil || time.Since(began) > 5*time.Second) {
		m.failf("3: after %v, the guest lacks %v", time.Since(began), missed)
	}
	if got != nil {
		m.mayGet(i.Digest, got[0])
	}
	if missed == nil && !m.presumed[i.Digest] {
		m.got[i.Digest] = true
	}
}

func (m *privacyModel) list() {
	m.tell("a guest lists the tags")
	var list struct{ Tags []string }
	_ = json.Unmarshal(m.get(m.node(), guest, "tags/list").Body.Bytes(), &list) // an error has no tags

	for _, tag := range list.Tags {
		now, _ := m.meta.ResolveTag(app, meta.Tag(tag)) // the name of a public image is no secret
		if !m.wasNamed[tag] && !m.wasOpen[now.Digest] {
			m.failf("1: a guest gets the name %s", tag)
		}
	}
}

// countQuestions checks property 8.
func (m *privacyModel) countQuestions() {
	if m.hasMirror || !m.hasAccount || m.vendor.away || m.vendor.anonymous != 0 {
		return
	}
	m.settle()
	node, tag := m.node(), m.tag()
	i := m.vendor.add(tag, m.newImage(), true)
	m.tell("release %s as %s, and count the questions of its pull at node %d", short(i.Digest), tag, node)
	m.observeUpstream()

	for _, want := range []int{1, 0} {
		m.vendor.locked(func() { m.vendor.questions = 0 })
		m.manifest(node, guest, tag)
		if _, missed := m.parts(node, guest, i); missed != nil || m.vendor.questions != want {
			m.failf("8: %d questions, want %d; the guest lacks %v", m.vendor.questions, want, missed)
		}
		m.pass(time.Minute)
	}
}

// compareWithMissing checks property 9.
func (m *privacyModel) compareWithMissing() {
	isOpen := func(i ocitest.Image) bool { return m.wasOpen[i.Digest] || m.presumed[i.Digest] }
	if !m.hasAccount || !m.denies() || slices.ContainsFunc(m.images, isOpen) {
		return
	}

	node, d := m.node(), m.image().Digest.String()
	for _, what := range []string{"manifests/" + m.tag(), "manifests/" + d, "blobs/" + d, "referrers/" + d, "tags/list"} {
		cached, missing := m.get(node, guest, what), m.get(node, guest, "/v2/up/org/none/"+what)
		if cached.Code != missing.Code || cached.Body.String() != missing.Body.String() ||
			!maps.EqualFunc(cached.Header(), missing.Header(), slices.Equal) {
			m.failf("9: %s is %v, and in a missing repository %v", what, cached, missing)
		}
	}
}

func (m *privacyModel) remove() {
	d := m.image().Digest
	if m.meta.DeleteManifest(m.t.Context(), app, d, "ann") == nil {
		delete(m.got, d)
		delete(m.safe, d)
		m.tell("delete %s", short(d))
	}
}

func (m *privacyModel) undelete() {
	for _, i := range m.images {
		if _, err := m.meta.UndeleteManifest(m.t.Context(), app, i.Digest, "ann"); err == nil {
			m.tell("undelete %s", short(i.Digest))
		}
	}
}

func (m *privacyModel) collect() {
	_, err := m.meta.Collect(m.t.Context(), meta.Collect{Now: true})
	m.must(err)
	m.tell("collect")
}

func (m *privacyModel) restartNode() {
	node := m.node()
	m.restart(node)
	m.tell("restart node %d", node)
}

// checkStored checks the properties 1, 2 and 6 for all images, without a question to the upstream.
func (m *privacyModel) checkStored() {
	for _, i := range m.images {
		hidden := m.hides(i.Digest)
		if _, _, err := m.meta.StatManifest(app, i.Digest); err == nil && !hidden {
			m.mayGet(i.Digest, "the stored manifest")
		}
		if hidden && m.safe[i.Digest] {
			m.failf("6: the presumed image %s is withheld", short(i.Digest))
		}
		if !m.got[i.Digest] {
			continue
		}
		if _, missed := m.parts(m.node(), guest, i); missed != nil {
			m.failf("2: a guest no longer gets %v of %s", missed, short(i.Digest))
		}
	}
}

func (m *privacyModel) hides(d digest.Digest) bool {
	hidden, _ := m.cache.Hides(m.t.Context(), new(auth.Principal), app, d)
	return hidden
}

// rest checks the properties 5 and 7, and that the review ends.
func (m *privacyModel) rest() {
	m.tell("rest")
	m.settle()
	held, _ := m.meta.StoredManifests(app, true) // none in a missing repository

	hasHidden := slices.ContainsFunc(held, func(h meta.StoredManifest) bool { return m.hides(h.Digest) })
	if withholds := m.cache.Withholds(app); withholds != hasHidden && len(held) > 0 {
		m.failf("5: the repository is hidden: %t, but has a withheld manifest: %t", withholds, hasHidden)
	}
	if m.vendor.away || !m.hasAccount || m.vendor.anonymous != 0 && !m.denies() {
		return
	}

	for _, h := range held {
		delete(m.presumed, h.Digest) // the leader has asked, so property 1 applies from now on
	}
	m.checkStored()

	m.vendor.locked(func() { m.vendor.questions = 0 })
	m.pass(10 * time.Minute)
	if m.vendor.questions > 0 {
		m.failf("7: %d questions without a pull", m.vendor.questions)
	}
}
