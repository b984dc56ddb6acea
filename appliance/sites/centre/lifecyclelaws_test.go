package centre_test

import (
	"cmp"
	"context"
	"fmt"
	"regexp"
	"slices"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/images/catalog"
	"skerry.dev/skerry/appliance/sites"
	"skerry.dev/skerry/appliance/sites/sitestest"
	"skerry.dev/skerry/meta"
)

// pulledWithin is the period of a rule that counts pulls. Only a collection lets so much time pass.
const pulledWithin = 36 * time.Hour

// floating has the tags that move from build to build.
var floating = []build{
	{tag: "v1", series: versionSeries},
	{tag: "v1.4", series: versionSeries, number: 4},
	{tag: "run-1", series: "run-%d", number: 1},
	{tag: "run-2", series: "run-%d", number: 2},
}

// release pushes or loads a build with its own tag and with floating tags.
func (l *lifecycle) release(s step) {
	b, how := l.builds[s.image], pick(&s, byPush, byArrival)
	for _, name := range slices.Insert(slices.Clone(floating[:pick(&s, 2, 4)]), pick(&s, 0, 2), b) {
		l.logf("centre: %s of %s as %s", how, b.tag, name.tag)
		l.observe(l.centre, how, func() {
			if how == byPush {
				l.result(nil, l.centre.Push(ownRepo, b.Image, name.tag))
			} else {
				l.result(nil, l.centre.Load(ownRepo, b.Image, name.tag, time.Time{}))
			}
		})
		l.checkSelection()
	}
}

// copyAll pushes the builds in their true order, and then copies them to their tags in the order of the names.
func (l *lifecycle) copyAll(step) {
	l.logf("centre: copy all builds")
	byName := func(a, b build) int { return cmp.Compare(a.tag, b.tag) }
	l.observe(l.centre, byPush, func() {
		for _, b := range l.builds {
			l.Must(l.centre.Push(ownRepo, b.Image))
		}
		for _, b := range slices.SortedFunc(slices.Values(l.builds), byName) {
			l.Skip(time.Second)
			q := api.CopyRequest{Source: fmt.Sprint(ownRepo, "@", b.Digest), Target: fmt.Sprint(ownRepo, ":", b.tag)}
			l.result(l.centre.Editor.CopyImage(l.request(), q))
		}
	})
}

// importPin imports a build as NAME:TAG@DIGEST.
func (l *lifecycle) importPin(s step) {
	b := l.builds[s.image]
	l.publish(b)
	l.logf("centre: import %s as a pin of stable", b.tag)
	l.observe(l.centre, byArrival, func() {
		source := fmt.Sprintf("%s/%s:stable@%s", sitestest.UpstreamHost, ownRepo, b.Digest)
		q := api.ImportRequest{Source: source, Repository: ownRepo}
		if _, err := l.upstream.Importer.Import(l.T.Context(), q, sitestest.User, nil); err == nil {
			l.centre.pinned[sites.Ref{Repository: ownRepo, Digest: b.Digest}] = true
		}
	})
}

// pull pulls an image by one of its tags, after all pushes have become old. From then on, the rule counts pulls.
func (l *lifecycle) pull(s step) {
	p, facts := l.centre, l.facts(l.centre)
	if len(facts) == 0 || p.count == 0 {
		return
	}
	f := pick(&s, facts...)
	l.logf("centre: pull %s, and again two days later", f.name)
	for _, pause := range []time.Duration{0, 2 * day} {
		l.runFor(pause)
		p.Meta.Pulled(f.name.Repository, f.name.Tag, f.Digest)
		p.Meta.SavePulls(l.T.Context())
	}
	p.pulled, p.pulledAt = f, l.Now()
	l.setCount(p, p.count)
	l.retain(p)
}

func (f fact) image() sites.Ref { return sites.Ref{Repository: f.name.Repository, Digest: f.Digest} }

// isYoung reports whether a rule that counts pulls keeps a tag for its own pull, or for a push.
func (l *lifecycle) isYoung(p *place, before inventory, f fact) bool {
	times := []time.Time{f.Time, before.manifests[f.image()].Put}
	if f.name == p.pulled.name {
		times = append(times, p.pulledAt)
	}
	return !p.pulledAt.IsZero() && l.Now().Sub(slices.MaxFunc(times, time.Time.Compare)) < pulledWithin
}

// lawsFor returns the law that keeps each tag, beside the tags that the rule keeps by their own names.
func (l *lifecycle) lawsFor(p *place, facts []fact) map[sites.Name]string {
	laws := map[sites.Name]string{}
	counted := map[sites.Ref]bool{}
	for _, f := range facts {
		s := f.standingAmong(facts)
		if s.written < p.count || f.among(p.count, s) {
			counted[f.image()] = true
		} else if !f.arrived && s.received < p.count {
			counted[f.image()] = true
			laws[f.name] = "law 2"
		}
		if f.image() == p.pulled.image() && l.Now().Sub(p.pulledAt) < pulledWithin {
			laws[f.name] = "law 1"
		}
	}
	for _, f := range facts {
		if counted[f.image()] && f.isLastOfShape(facts) {
			laws[f.name] = cmp.Or(laws[f.name], "law 3")
		}
	}
	return laws
}

var commitOrNumber = regexp.MustCompile(`^f.{6}$|\d+`)

func (f fact) shape() string { return commitOrNumber.ReplaceAllString(string(f.name.Tag), "*") }

func (f fact) isLastOfShape(all []fact) bool {
	return !slices.ContainsFunc(all, func(o fact) bool {
		return o.image() == f.image() && o.shape() == f.shape() && cmp.Or(o.Time.Compare(f.Time), o.breakTie(f)) > 0
	})
}

// checkPrevious checks that each remaining tag can still be reverted, unless the tag only stays for that purpose
// itself. It returns the previous images.
func (l *lifecycle) checkPrevious(p *place, before inventory, unruled map[sites.Name]fact) map[sites.Ref]bool {
	previous := map[sites.Ref]bool{}
	for name, push := range p.now.tags {
		history, err := p.Meta.History(name.Repository, name.Tag)
		l.Must(err)
		at := slices.IndexFunc(history, func(e meta.TagEvent) bool {
			return e.Digest != push.Digest && e.Change != meta.ChangeDelete
		})
		if _, is := unruled[name]; is || at < 0 {
			continue
		}
		image := sites.Ref{Repository: name.Repository, Digest: history[at].Digest}
		previous[image] = true
		if before.has(image) && !p.now.has(image) {
			l.violate("law 1, revert: retention has deleted the previous image of %s", name)
		}
	}
	return previous
}

// checkAgeFilter checks that a list of old tags has no signature of an image that exists.
func (l *lifecycle) checkAgeFilter(p *place) {
	noBlob := func(context.Context, meta.RepoName, digest.Digest, int) ([]byte, error) { return []byte("{}"), nil }
	q := api.TagsQuery{Repository: ownRepo, Before: l.Now().Add(time.Hour)}
	images := catalog.New(catalog.Config{Meta: p.Meta, Log: p.GC.Log, Blob: noBlob})
	page, err := images.Tags(l.T.Context(), api.Viewer{}, q)
	l.Must(err)
	for _, i := range page.Items {
		if p.now.has(sites.Ref{Repository: ownRepo, Digest: i.Tag.AttachedTo()}) {
			l.violate("law 4: the old tags include the signature %s", i.Tag)
		}
	}
}

// checkRemoved checks the laws for an image that is gone.
func (l *lifecycle) checkRemoved(p *place, c cause, image sites.Ref) {
	if c == byPruning && p.pinned[image] {
		l.violate("law 5: the pruner has deleted the pinned image %v", image)
	}
	delete(p.pinned, image)
	for name := range p.now.tags {
		if c == byPruning && name.Repository == image.Repository && name.Tag.AttachedTo() == image.Digest {
			l.violate("law 4, pruner: the signature %s has outlived its image", name)
		}
	}
}
