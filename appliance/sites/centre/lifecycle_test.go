package centre_test

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/oci/ocitest"
	"skerry.dev/skerry/appliance/sites"
	"skerry.dev/skerry/appliance/sites/sitestest"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/test/rounds"
)

// TestLifecycle mixes all writers of tags with all jobs that delete, at a centre with an upstream and a site.
// lifecyclesteps_test.go has the operations. The other files check these properties:
//
//  1. Retention keeps the current release, unless its name and its date mislead.
//  2. Rollouts select the highest tag of an imported series, and else the latest build, in any order of arrival.
//  3. Retention deletes nothing that release 1.2.0 keeps, and everything that no rule keeps.
//  4. No arrival makes retention delete the last pushes.
//  5. Immutable tags never change. Used, mirrored and pinned images survive the jobs.
//  6. Every removal has a rule of an administrator, or evicts cached content.
//  7. Complete images that stay keep their parts and signatures. After a collection, a repository has no other blobs.
//  8. Without new input, downloads and deletions stop.
//  9. An undisturbed run equals its preview.
//
// lifecyclelaws_test.go checks the laws of ADR 183, with floating tags, pins and copies.
func TestLifecycle(t *testing.T) {
	suite[action]{target: "lifecycle-model", draw: drawActions, play: playActions}.run(t, rounds.Of[uint64](12, 60))
}

// Few seeds have these sequences.
func TestRareLifecycles(t *testing.T) {
	seed := uint64(0) // one whose builds are all versions with the date 0
	for slices.ContainsFunc(drawBuilds(seed), func(b build) bool { return b.series != "1.%d.0" || b.date.Unix() != 0 }) {
		seed++
	}
	for name, run := range map[string]func(*lifecycle, step){
		"the upstream deletes the highest mirrored versions": func(l *lifecycle, _ step) {
			l.setCount(l.centre, 1)
			l.setMirror(step{n: 2}) // the newest 2
			for _, image := range []int{4, 5, 0, 1, 4, 5} {
				l.changeUpstream(step{image: image})
			}
		},
		"a signed image is pruned": func(l *lifecycle, s step) {
			l.push(s)
			l.sign(s)
			l.deleteOrUndelete(s)
		},
		"a pod uses a cached image": func(l *lifecycle, s step) {
			l.pullThrough(s)
			l.runPod(s)
		},
	} {
		t.Run(name, func(t *testing.T) {
			if v := playActions(t, []action{{run: run, seed: seed}}); v.kind != "" {
				t.Errorf("%s\n\t%s", v.text, strings.Join(v.trace, "\n\t"))
			}
		})
	}
}

const (
	ownRepo    meta.RepoName = "team/app" // also the repository at the upstream
	cachedRepo meta.RepoName = sitestest.UpstreamName + "/" + ownRepo

	buildsPerSeed = 6
	day           = 24 * time.Hour
)

// A build is an image with the facts that the registry must conclude from its tag and its configuration.
type build struct {
	ocitest.Image
	tag    meta.Tag
	series string // "" if the tag has none
	number int    // within the series
	date   time.Time
}

// drawBuilds returns images in their true order. Their numbers pass from one digit to two.
func drawBuilds(seed uint64) []build {
	random := rand.New(rand.NewPCG(seed, 1))
	// style returns the same variant for all builds, except in the seeds that mix the variants.
	style := func(variants ...string) func() string {
		if at := random.IntN(len(variants) + 1); at < len(variants) {
			variants = variants[at : at+1]
		}
		return func() string { return variants[random.IntN(len(variants))] }
	}
	series := style("build-%d-amd64", "1.%d.0", "", "", "countdown-%d")
	dates := style("honest", "honest", "zero", "equal", "false", "future")
	builds := make([]build, buildsPerSeed)
	for n := range builds {
		b := build{series: series(), number: 7 + n}
		if b.series == "countdown-%d" {
			b.number = 12 - n
		}
		b.tag = meta.Tag(fmt.Sprintf("f%06x", random.IntN(1<<24)))
		if b.series != "" {
			b.tag = meta.Tag(fmt.Sprintf(b.series, b.number))
		}
		first := time.Date(2020, 1, 1, 0, 0, 0, 0, time.UTC)
		b.date = map[string]time.Time{
			"honest": first.AddDate(0, 0, n), "zero": time.Unix(0, 0).UTC(), "equal": first,
			"false": first.AddDate(0, 0, random.IntN(9)), "future": first.AddDate(100, 0, -n),
		}[dates()]
		b.Image = ocitest.NewBuild(string(b.tag), b.date, random.IntN(6) == 0)
		builds[n] = b
	}
	return builds
}

// An action is a step of the lifecycle model.
type action struct {
	step
	run  func(*lifecycle, step)
	seed uint64 // of the builds
}

// drawActions returns the steps of a seed. One seed in three has a site, because a site takes much time.
func drawActions(seed uint64) []action {
	random := rand.New(rand.NewPCG(seed, 0))
	var urn []func(*lifecycle, step)
	for _, o := range lifecycleOperations {
		if o.always || random.IntN(2) == 0 {
			urn = append(urn, slices.Repeat([]func(*lifecycle, step){o.do}, o.weight)...)
		}
	}
	actions := make([]action, stepsPerSeed)
	for n := range actions {
		s := step{image: random.IntN(buildsPerSeed), n: random.IntN(1 << 20)}
		if seed%3 == 0 && n > 2 && random.IntN(2) == 0 {
			s.site = "shop"
		}
		actions[n] = action{s, urn[random.IntN(len(urn))], seed}
	}
	actions[0].run = (*lifecycle).setPolicy
	actions[1].run = (*lifecycle).importMany
	if seed%3 != 1 {
		actions[2].run = (*lifecycle).applyRollout
	}
	return actions
}

func playActions(t *testing.T, actions []action) (v *verdict) {
	if len(actions) == 0 {
		return new(verdict)
	}
	sitestest.Run(t, func(w *sitestest.World) {
		w.Skip(25 * 365 * day) // fake time begins in 2000
		l := &lifecycle{model: &model{World: w}, builds: drawBuilds(actions[0].seed)}
		for _, b := range l.builds {
			l.logf("build %s (%.13s) of %s", b.tag, b.Digest, b.date.Format(time.DateOnly))
		}
		l.centre = newPlace("centre", w.Centre.Registry, new(atomic.Pointer[sites.Set]), w.Centre.Protect)
		l.upstream = l.centre.NewUpstream()
		for _, a := range actions {
			if l.violation == nil {
				a.run(l, a.step)
				l.checkSelection()
			}
		}
		if l.violation == nil {
			l.checkRest()
		}
		v = cmp.Or(l.violation, &verdict{trace: l.trace})
	})
	return v
}

// A lifecycle is a world with what the test knows about it.
type lifecycle struct {
	*model
	builds   []build
	centre   *place
	shop     *place          // nil until a step needs it
	link     *sitestest.Site // of shop
	upstream *sitestest.Upstream
	mirror   mirror
	ranked   bool // the rollout selects the newest tags

	selection, previousSelection []string // of the rollout, as REPOSITORY:TAG@DIGEST
}

// A mirror is the spec.mirror of the upstream.
type mirror struct {
	active, offline bool
	newest          int        // 0 selects all tags
	polled          []meta.Tag // the selection at the last poll
}

// A place is a registry with what the test knows about it.
type place struct {
	*sitestest.Jobs
	name      string
	pods      *atomic.Pointer[sites.Set]
	count     int // of the retention rule; 0 without one
	immutable map[meta.Tag]bool
	arrived   map[sites.Name]bool // the last write of the tag was not a push
	pinned    map[sites.Ref]bool  // imported by their digests
	now       inventory

	pulled   fact      // the last pull
	pulledAt time.Time // zero unless the rule counts pulls
}

func newPlace(name string, r *sitestest.Registry, pods *atomic.Pointer[sites.Set], keep func(*sites.Set) error) *place {
	pods.Store(new(sites.Set))
	return &place{
		Jobs: r.NewJobs(pods, keep), name: name, pods: pods,
		immutable: map[meta.Tag]bool{}, arrived: map[sites.Name]bool{}, pinned: map[sites.Ref]bool{},
	}
}

// at returns the place of a step. A site syncs first.
func (l *lifecycle) at(s step) *place {
	if s.site == "" {
		return l.centre
	}
	if l.shop == nil {
		l.link = l.NewSite(s.site, nil)
		l.Pass(0)
		l.shop = newPlace(s.site, l.link.Registry, &l.link.Pods, l.link.Agent.Protect)
		l.link.Messages.Store(2)
		l.link.Join(false)
		l.setCount(l.shop, 1)
	}
	l.syncShop()
	return l.shop
}

// named returns the build whose own tag this is, or a build without a series.
func (l *lifecycle) named(tag meta.Tag) build {
	for _, all := range [][]build{l.builds, floating} {
		if at := slices.IndexFunc(all, func(b build) bool { return b.tag == tag }); at >= 0 {
			return all[at]
		}
	}
	return build{}
}

// position returns the place of an image in the true order, or -1 for a part or a signature.
func (l *lifecycle) position(d digest.Digest) int {
	return slices.IndexFunc(l.builds, func(b build) bool { return b.Digest == d })
}
