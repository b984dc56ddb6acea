package imagestream_test

import (
	"flag"
	"fmt"
	"maps"
	mathrand "math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/kube"
	"skerry.dev/skerry/kube/imagestream"
	"skerry.dev/skerry/kube/owner"
	"skerry.dev/skerry/meta"
)

var (
	firstSeed = flag.Uint64("seed", 1, "the first seed of TestModel")
	seeds     = flag.Uint64("seeds", 4, "how many seeds TestModel runs")
)

// A weather is what the Syncer can see and do while a round of operations runs.
type weather int

const (
	healthy  weather = iota
	stopped          // no Syncer runs
	blind            // the watch shows nothing, and then expires
	outage           // blind, and the image API fails for the registry
	overflow         // stopped, and then the outbox loses its messages
	restored         // stopped, and then the cluster is restored from a backup without streams
	weathers
)

type spot struct {
	repo meta.RepoName
	tag  meta.Tag
}

// A model knows what each tag of a stream must name at rest, and which project has a right to which image.
type model struct {
	*world
	random  *mathrand.Rand
	weather weather
	stop    func()

	want       map[spot]string            // "" for a deleted tag; absent if the registry may restore the tag
	unseen     map[spot]bool              // tags that may remain here, because their deletion was not watched
	pending    map[spot]string            // undelivered pushes, which are newer than the stream
	brought    map[string][]meta.RepoName // by digest: where it was pushed or loaded
	rights     map[[2]string]bool         // UID and digest
	promotions [][3]string                // UIDs of source and target, and digest
}

// TestModel mixes pushes, loads, oc operations, forged mappings and new owners with restarts, outages, overflows
// and restores. The seeds run side by side, because they mostly wait.
func TestModel(t *testing.T) {
	t.Parallel()
	const atOnce = 12
	var running sync.WaitGroup
	for lane := range uint64(atOnce) {
		running.Go(func() {
			for seed := *firstSeed + lane; seed < *firstSeed+*seeds; seed += atOnce {
				t.Run(fmt.Sprint(seed), func(t *testing.T) { runModel(t, seed) })
			}
		})
	}
	running.Wait()
}

func runModel(t *testing.T, seed uint64) {
	m := &model{
		world: hurried(t), random: mathrand.New(mathrand.NewPCG(seed, 0)), want: map[spot]string{},
		pending: map[spot]string{}, brought: map[string][]meta.RepoName{}, rights: map[[2]string]bool{},
		unseen: map[spot]bool{},
	}
	m.stop = m.run()
	for range 10 {
		m.rest()
		m.round(weather(m.random.IntN(int(weathers))))
	}
	m.rest()
	m.retry()
	var before, after int
	m.with(func() { before = m.writes })
	m.stop()
	m.stop = m.run()
	m.retry()
	if m.with(func() { after = m.writes }); after != before {
		t.Errorf("a resync of unchanged streams has written %d times", after-before)
	}
	m.adoptAll()
}

func pick[T any](m *model, all ...T) T { return all[m.random.IntN(len(all))] }

func modelRepos() []meta.RepoName { return []meta.RepoName{"dev/app", "dev/web", "prod/app"} }

func (m *model) anySpot() spot { return spot{pick(m, modelRepos()...), pick[meta.Tag](m, "x", "y")} }

func (m *model) round(w weather) {
	m.weather = w
	m.t.Log("weather", w)
	switch w {
	case stopped, overflow, restored:
		m.stop()
		defer func() { m.stop = m.run() }()
	case blind, outage:
		m.show(0)
		m.with(func() { m.down = w == outage })
		defer m.expire()
	default:
	}
	for range 6 {
		at, name := m.anySpot(), fmt.Sprint(m.random.IntN(8))
		pick(m, m.pushTag, m.pushTag, m.pushTag, m.load, m.ocTag, m.ocTag, m.ocTag, m.forge, m.untag, m.rare,
			m.deleteStream, m.pushCopy)(at, name)
	}
	if w == overflow {
		m.overflow()
		m.doubtErasedPushes()
		m.expectResync()
	}
	if w == restored {
		m.restore()
	}
}

// expectResync lets the streams get the tags that have remained here.
func (m *model) expectResync() {
	for at, unseen := range m.unseen {
		if unseen && m.want[at] == "" {
			delete(m.want, at)
		}
	}
	clear(m.unseen)
}

// retry is skerry kube retry.
func (m *model) retry() {
	m.must(imagestream.Retry(m.t.Context(), m.Store, ""))
	m.expectResync()
	m.rest()
}

// restore takes the cluster back to the time before its streams. They must get all tags of the registry.
func (m *model) restore() {
	m.with(func() {
		for _, repo := range modelRepos() {
			m.dropLocked(string(repo))
		}
		m.marker.data = pick(m, nil, map[string]string{"counter": "0"})
	})
	clear(m.unseen)
	for _, at := range allSpots() {
		if m.want[at] = ""; m.may(kube.Pull, at.repo) == nil {
			here, _ := m.ResolveTag(at.repo, at.tag)
			m.want[at] = here.Digest.String()
		}
	}
}

// doubtErasedPushes allows a delivered push to be sent again after an overflow, if its stream no longer shows it.
func (m *model) doubtErasedPushes() {
	for _, at := range allSpots() {
		events, _ := m.History(at.repo, at.tag)
		if len(events) == 0 {
			continue
		}
		d := events[0].Digest
		ours := slices.DeleteFunc(events, func(e meta.TagEvent) bool { return e.Digest != d })
		theirs := slices.DeleteFunc(m.history(at), func(item string) bool { return item != d.String() })
		if len(theirs) < len(ours) {
			delete(m.want, at)
		}
	}
}

// brings records that a project pushes or loads an image. It returns false if the repository is locked.
func (m *model) brings(repo meta.RepoName, d string) bool {
	err := m.may(kube.Push, repo)
	if owner.IsLocked(err) {
		return false
	}
	m.must(err)
	m.brought[d] = append(m.brought[d], repo)
	m.rights[[2]string{m.member(repo.Namespace()).Name, d}] = true
	return true
}

func (m *model) pushTag(at spot, name string) {
	if m.weather == overflow { // afterwards, only the image itself tells whether the stream got the push
		name = fmt.Sprint(m.random.Int())
	}
	d := digestOf(name)
	if !m.brings(at.repo, d) {
		return
	}
	m.t.Logf("push %v %.12s", at, d)
	p := imagestream.Push{Repo: at.repo, Tags: []meta.Tag{at.tag}, Digest: digest.Digest(d)}
	m.must(m.pushes().Admit(m.t.Context(), p, meta.Quota{}))
	m.push(at.repo, at.tag, name)
	m.want[at] = d
	if m.weather == healthy || m.weather == blind {
		m.until("the push is delivered", func() bool { return m.pushes().Await(m.t.Context(), p) })
		if m.there(at) != d {
			m.t.Fatalf("after the push, the stream has %q", m.there(at))
		}
	} else if waiting, _ := m.MessagesOf(at.repo, at.tag); len(waiting) > 0 || m.there(at) != d {
		m.pending[at] = d
	}
}

func (m *model) load(at spot, name string) {
	if m.brings(at.repo, digestOf(name)) {
		m.t.Logf("load %v %.12s", at.repo, digestOf(name))
		m.push(at.repo, "", name)
	}
}

// ocTag promotes an image, or rolls back to one, as a user who may pull from the source.
func (m *model) ocTag(at spot, _ string) {
	from := m.anySpot()
	items := m.history(from)
	if len(items) == 0 {
		return
	}
	d := pick(m, items...)
	m.t.Logf("oc tag %v %.12s %v", from.repo, d, at)
	m.promotions = append(m.promotions,
		[3]string{m.member(from.repo.Namespace()).Name, m.member(at.repo.Namespace()).Name, d})
	m.promote(string(from.repo), d, string(at.repo), string(at.tag))
	m.want[at] = d
}

func (m *model) forge(at spot, name string) {
	m.t.Logf("forge %v %.12s", at, digestOf(name))
	m.tag(string(at.repo), string(at.tag), slices.Insert(m.history(at), 0, digestOf(name))...)
	m.want[at] = digestOf(name)
}

func (m *model) untag(at spot, _ string) {
	if m.there(at) == "" {
		return
	}
	m.t.Logf("untag %v", at)
	m.tag(string(at.repo), string(at.tag))
	m.want[at], m.unseen[at] = "", m.weather != healthy
}

func (m *model) deleteStream(of spot, _ string) {
	m.t.Log("delete", of.repo)
	for _, at := range allSpots() {
		if at.repo == of.repo && m.there(at) != "" {
			m.want[at], m.unseen[at] = "", m.weather != healthy
		}
	}
	m.with(func() { m.dropLocked(string(of.repo)) })
}

// pushCopy pushes the image that a tag has just imported. The stream must then point at the registry.
func (m *model) pushCopy(at spot, name string) {
	d := digestOf(name)
	if m.weather != healthy || !m.brings(at.repo, d) {
		return
	}
	m.load(at, name)
	m.importImage(string(at.repo), string(at.tag), d)
	m.names(at.repo, at.tag, d)
	m.pushTag(at, name)
	m.with(func() {
		if m.foreign[fmt.Sprintf("%s:%s@%s", at.repo, at.tag, d)] {
			m.t.Fatalf("after the push of a copy, %v points at the vendor", at)
		}
	})
}

// pushLate pushes to a project that was just deleted. The next project of that name must be able to push.
func (m *model) pushLate(at spot, name string) {
	m.t.Log("late push", at)
	m.load(at, name)
	m.removeWatched(at.repo.Namespace())
	m.push(at.repo, at.tag, name)
	m.slowReuse(at.repo.Namespace())
	m.must(m.may(kube.Push, at.repo))
}

// rare lets prod pull from dev, or gives a name to another owner.
func (m *model) rare(at spot, name string) {
	namespace := at.repo.Namespace()
	if name < "2" {
		m.t.Log("grant")
		m.with(func() { m.pullers[[2]string{m.uidLocked("dev"), "prod"}] = true })
	} else {
		m.t.Log("reuse", namespace)
		if name < "5" && m.may(kube.Push, at.repo) == nil {
			m.pushLate(at, name)
		} else {
			m.slowReuse(namespace)
		}
		for _, at := range allSpots() {
			if at.repo.Namespace() == namespace {
				delete(m.pending, at)
				m.want[at] = ""
			}
		}
	}
}

// slowReuse lets the deletion of a project outlast the running calls, as a real one does.
func (m *model) slowReuse(namespace string) {
	m.remove(namespace)
	time.Sleep(300 * time.Millisecond) //nolint:forbidigo // the calls use a real connection
	m.reuse(namespace)
}

func allSpots() (all []spot) {
	for _, repo := range modelRepos() {
		all = append(all, spot{repo, "x"}, spot{repo, "y"})
	}
	return all
}

func (m *model) history(at spot) (all []string) {
	m.with(func() { all = slices.Clone(m.streams[string(at.repo)][string(at.tag)]) })
	return all
}

func (m *model) there(at spot) string { return append(m.history(at), "")[0] }

// rest waits until both sides match the model. Then every project pulls whatever it can.
func (m *model) rest() {
	maps.Copy(m.want, m.pending)
	clear(m.pending)
	m.settled()
	m.forgetReviews()
	var last string
	defer func() {
		if m.t.Failed() {
			m.t.Log("last difference:", last)
		}
	}()
	m.until("both sides match the model", func() bool {
		if resync, _ := m.Resource("ImageStreamResync", "", "cluster"); string(resync.Doc) != "{}" || !m.idle() {
			return false
		}
		for _, at := range allSpots() {
			if last = m.differs(at); last != "" {
				return false
			}
		}
		return m.idle()
	})
	for _, at := range allSpots() {
		if m.want[at] = m.there(at); m.want[at] != "" {
			delete(m.unseen, at)
		}
	}
	for _, repo := range modelRepos() {
		for d := range m.brought {
			m.pull(repo, d)
		}
	}
}

// differs returns how a tag differs from the model, or "".
func (m *model) differs(at spot) string {
	there, locked := m.there(at), m.may(kube.Pull, at.repo) != nil
	here, _ := m.ResolveTag(at.repo, at.tag)
	if want, sure := m.want[at]; sure && want != there {
		return fmt.Sprintf("the stream has %v = %q, want %q", at, there, want)
	}
	if locked && there == "" || !locked && here.Digest.String() == there {
		return ""
	}
	if there == "" && m.unseen[at] {
		if !slices.Contains(m.unlisted(), at) {
			return fmt.Sprintf("%v is only here, and the status does not list it", at)
		}
		return ""
	}
	if !locked && (there == "" || m.linkable(at.repo, there)) {
		return fmt.Sprintf("%v is %q here, and %q in the stream", at, here.Digest, there)
	}
	l, err := m.node().Get(m.t.Context(), at.repo)
	m.must(err)
	r := imagestream.Reference{Tag: at.tag, Digest: digest.Digest(there)}
	if _, obstacle := l.Locate(m.t.Context(), r); obstacle == nil {
		return fmt.Sprintf("%v differs, and the check does not report it", at)
	}
	return ""
}

// linkable reports whether a repository must get an image that its stream lists.
func (m *model) linkable(repo meta.RepoName, d string) (must bool) {
	for _, source := range modelRepos() {
		if !m.reads(source, d) {
			continue
		}
		m.with(func() {
			promoted := string(source) + "@" + d
			must = must || source.Namespace() == repo.Namespace() ||
				m.from[string(repo)+":x"] == promoted || m.from[string(repo)+":y"] == promoted ||
				m.pullers[[2]string{m.uidLocked(source.Namespace()), repo.Namespace()}]
		})
	}
	return must
}

// pull checks that a project gets all listed images that the rules allow, and none without a right.
func (m *model) pull(repo meta.RepoName, d string) {
	listed := slices.Contains(slices.Concat(m.history(spot{repo, "x"}), m.history(spot{repo, "y"})), d)
	got := m.reads(repo, d)
	if listed && !got && m.may(kube.Pull, repo) == nil {
		must := m.linkable(repo, d)
		m.until("the image is searched", func() bool {
			found, err := m.node().Find(m.t.Context(), time.Minute, repo, "", digest.Digest(d))
			got = found.Giver != ""
			return err == nil
		})
		if must && !got {
			m.t.Fatalf("%s@%s cannot be pulled", repo, d)
		}
	}
	if got && !m.entitled(m.member(repo.Namespace()).Name, d, 0) {
		m.t.Fatalf("the project reads %s@%s without a right", repo, d)
	}
}

// entitled reports whether a project has brought an image, or has got it from a project with a right to it.
func (m *model) entitled(uid, d string, depth int) bool {
	if m.rights[[2]string{uid, d}] || depth > 6 {
		return depth <= 6
	}
	sources := map[string]bool{}
	for _, p := range m.promotions {
		if p[1] == uid && p[2] == d {
			sources[p[0]] = true
			// A promotion names no UID, so it also reaches the same image in a later project of the source's name.
			name, _, _ := strings.Cut(p[0], "-")
			sources[m.member(name).Name] = true
		}
	}
	m.with(func() {
		for p := range m.pullers {
			if strings.HasPrefix(uid, p[1]) {
				sources[p[0]] = true
			}
		}
	})
	for source := range sources {
		if source != uid && m.entitled(source, d, depth+1) {
			m.rights[[2]string{uid, d}] = true
			return true
		}
	}
	return false
}

// adoptAll checks that no image was lost.
func (m *model) adoptAll() {
	for _, e := range m.estates() {
		m.must(m.node().Owners.Retire(m.t.Context(), e, "root"))
	}
	for _, e := range m.estates() {
		m.must(m.node().Owners.Adopt(m.t.Context(), e, "root"))
	}
	for d, repos := range m.brought {
		for _, repo := range repos {
			if !m.reads(repo, d) {
				m.t.Errorf("%s@%s is lost", repo, d)
			}
		}
	}
}
