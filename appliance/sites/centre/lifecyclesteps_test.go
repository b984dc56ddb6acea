package centre_test

import (
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"slices"
	"time"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/appliance/sites"
	"skerry.dev/skerry/appliance/sites/sitestest"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

var lifecycleOperations = []struct {
	do     func(*lifecycle, step)
	weight int
	always bool // each seed has it
}{
	{(*lifecycle).push, 2, true},
	{(*lifecycle).importMany, 1, true},
	{(*lifecycle).runRetention, 2, true},
	{(*lifecycle).runOtherJob, 2, true},
	{(*lifecycle).load, 3, false},
	{(*lifecycle).retag, 2, false},
	{(*lifecycle).sign, 1, false},
	{(*lifecycle).pullThrough, 3, false},
	{(*lifecycle).setMirror, 2, false},
	{(*lifecycle).changeUpstream, 2, false},
	{(*lifecycle).setPolicy, 1, false},
	{(*lifecycle).applyRollout, 1, false},
	{(*lifecycle).pin, 1, false},
	{(*lifecycle).withdraw, 1, false},
	{(*lifecycle).deleteOrUndelete, 2, false},
	{(*lifecycle).protect, 2, false},
	{(*lifecycle).runPod, 1, false},
	{(*lifecycle).release, 2, false},
	{(*lifecycle).copyAll, 1, false},
	{(*lifecycle).importPin, 2, false},
	{(*lifecycle).pull, 1, false},
}

func (l *lifecycle) request() *http.Request {
	return httptest.NewRequestWithContext(l.T.Context(), http.MethodGet, "/", http.NoBody)
}

func (l *lifecycle) push(s step) {
	p, b := l.at(s), l.builds[s.image]
	tag := pick(&s, b.tag, b.tag, "stable")
	l.logf("%s: push %s as %s", p.name, b.tag, tag)
	l.observe(p, byPush, func() { l.result(nil, p.Push(ownRepo, b.Image, tag)) })
}

// retag copies an image to the tag stable, or reverts that tag.
func (l *lifecycle) retag(s step) {
	const stable = string(ownRepo) + ":stable"
	p := l.at(s)
	l.observe(p, byPush, func() {
		if pick(&s, false, false, true) {
			l.logf("%s: revert stable", p.name)
			l.result(p.Editor.RevertTag(l.request(), api.RevertRequest{Image: stable}))
			return
		}
		source := fmt.Sprintf("%s:%s", ownRepo, l.builds[s.image].tag)
		l.logf("%s: copy %s to stable", p.name, source)
		l.result(p.Editor.CopyImage(l.request(), api.CopyRequest{Source: source, Target: stable}))
	})
}

func (l *lifecycle) sign(s step) {
	b := l.builds[s.image]
	if !l.centre.now.has(sites.Ref{Repository: ownRepo, Digest: b.Digest}) {
		return
	}
	attachment, tag := b.Signature("key")
	tags := []meta.Tag{meta.Tag(tag)}
	if pick(&s, false, true) {
		attachment, tags = b.Referrer("sbom"), nil
	}
	l.logf("centre: attach %.13s %.13s to %s", attachment.Digest, tags, b.tag)
	l.observe(l.centre, byPush, func() { l.Must(l.centre.Push(ownRepo, attachment, tags...)) })
	l.checkAgeFilter(l.centre)
}

func (l *lifecycle) publish(b build) {
	if _, err := l.upstream.Meta.ResolveTag(ownRepo, b.tag); err != nil {
		l.logf("upstream: push %s", b.tag)
		l.Must(l.upstream.Push(ownRepo, b.Image, b.tag))
	}
}

// importMany imports all tags of the upstream, or some builds in a random order.
func (l *lifecycle) importMany(s step) {
	const source = sitestest.UpstreamHost + "/" + string(ownRepo)
	var requests []api.ImportRequest
	order := rand.New(rand.NewPCG(uint64(s.n), 0)).Perm(buildsPerSeed)
	for _, n := range order[:pick(&s, 1, 3, 4, 5)] {
		l.publish(l.builds[n])
		requests = append(requests, api.ImportRequest{Source: source + ":" + string(l.builds[n].tag)})
	}
	if pick(&s, true, false) {
		requests = []api.ImportRequest{{Source: source, Filter: resource.TagFilter{Tags: []string{"*"}}}}
	}
	l.observe(l.centre, byArrival, func() {
		for _, q := range requests {
			q.Repository = ownRepo
			l.logf("centre: import %s", q.Source)
			_, err := l.upstream.Importer.Import(l.T.Context(), q, sitestest.User, nil)
			l.Must(err)
			l.Skip(time.Second)
		}
	})
}

func (l *lifecycle) load(s step) {
	p, b := l.at(s), l.builds[s.image]
	made := pick(&s, l.Now(), time.Time{})
	tag := pick(&s, b.tag, b.tag, b.tag, "stable")
	l.logf("%s: load %s as %s, from a bundle: %t", p.name, b.tag, tag, !made.IsZero())
	l.observe(p, byArrival, func() { l.result(nil, p.Load(ownRepo, b.Image, tag, made)) })
}

// pullThrough pulls an image through the cache, or only its manifest.
func (l *lifecycle) pullThrough(s step) {
	if l.mirror.offline {
		return
	}
	b, c := l.builds[s.image], l.upstream.Cache
	l.publish(b)
	parts := pick(&s, b.Platforms(), b.Platforms(), nil)
	l.logf("centre: pull %s through the cache, with %d platforms", b.tag, len(parts))
	l.observe(l.centre, byArrival, func() {
		l.Must(c.Manifest(l.request(), cachedRepo, b.tag, ""))
		for _, part := range parts {
			l.Must(c.Manifest(l.request(), cachedRepo, "", part.Digest))
			for _, blob := range part.Blobs {
				l.Must(c.Download(l.T.Context(), cachedRepo, blob.Digest, remote.ForClient, io.Discard))
			}
		}
	})
}

func (l *lifecycle) setMirror(s step) {
	if l.mirror.active {
		l.mirror.offline = !l.mirror.offline
	} else {
		l.mirror = mirror{active: true, newest: pick(&s, 0, 1, 2, 3)}
	}
	l.logf("centre: mirror %+v", l.mirror)
	l.upstream.Configure(fmt.Sprintf(`[{"repository":%q,"newest":%d}]`, ownRepo, l.mirror.newest), l.mirror.offline)
	l.poll()
}

// changeUpstream publishes a build, or deletes its tag at the upstream.
func (l *lifecycle) changeUpstream(s step) {
	if b := l.builds[s.image]; l.upstream.Meta.DeleteTag(l.T.Context(), ownRepo, b.tag, sitestest.User) == nil {
		l.logf("upstream: delete %s", b.tag)
	} else {
		l.publish(b)
	}
	l.poll()
}

func (l *lifecycle) poll() {
	if !l.mirror.active || l.mirror.offline {
		return
	}
	l.logf("centre: update the mirror")
	l.observe(l.centre, byArrival, l.upstream.Poll)
	tags, _, _ := l.upstream.Meta.Tags(ownRepo, "", buildsPerSeed) // the repository may not exist
	if selected := l.mirrorSelects(tags); len(selected) > 0 {
		l.mirror.polled = selected
	}
}

func (l *lifecycle) setPolicy(s step) { l.setCount(l.at(s), pick(&s, 1, 1, 2, 3)) }

func (l *lifecycle) setCount(p *place, count int) {
	l.logf("%s: keep the newest %d", p.name, count)
	p.count = count
	keep := fmt.Sprintf(`"mostRecentlyPushedCount":%d`, count)
	if !p.pulledAt.IsZero() {
		keep += fmt.Sprintf(`,"pulledWithin":%q`, pulledWithin)
	}
	p.Apply(resource.RetentionKind, `{"rules":[{"repositories":["*"],"tags":["*"],"keep":{`+keep+`}}]}`)
}

func (l *lifecycle) applyRollout(s step) {
	entry := resource.RolloutImages{Repository: string(ownRepo), Newest: pick(&s, 1, 1, 2, 0)}
	if entry.Newest == 0 {
		entry.Tags = []string{"stable"}
	} else {
		entry.Order = pick(&s, "", resource.OrderPushed)
	}
	l.ranked = entry.Newest > 0
	l.logf("centre: roll out %+v", entry)
	l.Centre.EditRollout("main", func(spec *resource.RolloutSpec) { spec.Images = []resource.RolloutImages{entry} })
}

func (l *lifecycle) pin(s step) {
	l.changePin(api.RolloutPin{Name: "main", Action: pick(&s, api.PinSet, api.PinUndo, api.PinClear)})
}

func (l *lifecycle) withdraw(s step) {
	b := l.builds[s.image]
	l.logf("centre: withdraw %s", b.tag)
	l.result(l.Centre.Withdraw(l.T.Context(), api.WithdrawRequest{Image: fmt.Sprintf("%s@%s", ownRepo, b.Digest)}))
}

func (l *lifecycle) syncShop() {
	l.logf("shop: sync")
	l.observe(l.shop, bySync, func() {
		l.link.Messages.Store(sitestest.Plenty)
		l.result(l.link.Agent.Change(l.T.Context(), api.CentreChange{Action: api.CentreResume}))
		l.Pass(2 * syncTakes)
	})
}

// deleteOrUndelete deletes the tag of a build if it exists, and otherwise restores it.
func (l *lifecycle) deleteOrUndelete(s step) {
	ctx, p, b := l.T.Context(), l.centre, l.builds[s.image]
	_, tagged := p.now.tags[sites.Name{Repository: ownRepo, Tag: b.tag}]
	l.observe(p, byOperator, func() {
		switch {
		case tagged:
			l.logf("centre: delete the tag %s", b.tag)
			l.result(nil, p.Meta.DeleteTag(ctx, ownRepo, b.tag, sitestest.User))
		case p.now.has(sites.Ref{Repository: ownRepo, Digest: b.Digest}):
			l.logf("centre: undelete the tag %s", b.tag)
			l.result(p.Meta.UndeleteTag(ctx, ownRepo, b.tag, sitestest.User))
		default:
			l.logf("centre: undelete the image %s", b.tag)
			for _, i := range append(slices.Clone(b.Entries), b.Image) {
				l.result(p.Meta.UndeleteManifest(ctx, ownRepo, i.Digest, sitestest.User))
			}
		}
	})
}

func (l *lifecycle) protect(s step) {
	p := l.at(s)
	tag := pick(&s, l.builds[s.image].tag, l.builds[s.image].tag, "stable")
	l.logf("%s: protect %s", p.name, tag)
	p.immutable[tag] = true
	var rules []meta.TagRule
	for tag := range p.immutable {
		rules = append(rules, meta.TagRule{Repositories: "*", Tags: string(tag)})
	}
	l.Must(p.Meta.SetTagRules(l.T.Context(), rules, sitestest.User))
}

func (l *lifecycle) runPod(s step) {
	p, b := l.at(s), l.builds[s.image]
	l.logf("%s: pods use only %s", p.name, b.tag)
	pods := new(sites.Set)
	pods.Add([]sites.Image{{Repository: ownRepo, Digest: b.Digest}, {Repository: cachedRepo, Digest: b.Digest}})
	p.pods.Store(pods)
}

func (l *lifecycle) runRetention(s step) { l.retain(l.at(s)) }

func (l *lifecycle) runOtherJob(s step) { pick(&s, l.prune, l.collect, l.evict)(l.at(s)) }

// runFor skips some time, in which the registries are not off.
func (l *lifecycle) runFor(d time.Duration) {
	const beat = 12 * time.Hour
	for ; d > 0; d -= beat {
		l.recordUptime()
		l.Skip(min(d, beat))
	}
	l.recordUptime()
}

func (l *lifecycle) recordUptime() {
	for _, p := range []*place{l.centre, l.shop} {
		if p != nil {
			l.Must(p.Keep.RecordUptime(l.T.Context(), l.Now()))
		}
	}
}

func (l *lifecycle) collect(p *place) {
	l.logf("%s: collect garbage two days later", p.name)
	l.runFor(2 * day)
	l.observe(p, byCollection, func() { l.Must(p.CollectGarbage(l.T.Context())) })
	l.checkLinks(p)
}

func (l *lifecycle) evict(p *place) {
	if p != l.centre {
		return
	}
	l.logf("centre: evict")
	l.Skip(time.Hour)
	l.observe(p, byEviction, func() { l.result(nil, l.upstream.Cache.Evictor.Free(l.T.Context(), sitestest.Plenty)) })
}
