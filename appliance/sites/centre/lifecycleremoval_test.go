package centre_test

import (
	"maps"
	"reflect"
	"slices"
	"time"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/sites"
	"skerry.dev/skerry/meta"
)

// A cause is the kind of operation that changes a registry.
type cause string

const (
	byPush       cause = "a push"
	byArrival    cause = "an arrival"
	byOperator   cause = "a delete or an undelete"
	bySync       cause = "a sync"
	byRetention  cause = "retention"
	byPruning    cause = "the pruner"
	byCollection cause = "garbage collection"
	byEviction   cause = "eviction"
)

// An inventory is the content of a registry at one time.
type inventory struct {
	tags      map[sites.Name]meta.LastPush
	manifests map[sites.Ref]meta.StoredManifest
	complete  map[sites.Ref]bool
}

func (i inventory) has(ref sites.Ref) bool { return i.manifests[ref].Digest != "" }

// owner returns the image of which a manifest is a platform or an attachment, or else the manifest itself.
func (i inventory) owner(part sites.Ref) sites.Ref {
	m := i.manifests[part]
	for ref, image := range i.manifests {
		attached := m.Subject == ref.Digest || len(m.Tags) > 0 && m.Tags[0].AttachedTo() == ref.Digest
		if ref.Repository == part.Repository && (attached || slices.Contains(image.Children, part.Digest)) {
			return ref
		}
	}
	return part
}

func (l *lifecycle) inventory(p *place) inventory {
	i := inventory{map[sites.Name]meta.LastPush{}, map[sites.Ref]meta.StoredManifest{}, map[sites.Ref]bool{}}
	for _, repo := range []meta.RepoName{ownRepo, cachedRepo} {
		pushes, err := p.Meta.LastPushes(repo)
		if meta.Absent(err) {
			continue
		}
		l.Must(err)
		for tag, push := range pushes {
			i.tags[sites.Name{Repository: repo, Tag: tag}] = push
		}
		held, err := p.Meta.StoredManifests(repo, false)
		l.Must(err)
		for _, m := range held {
			ref := sites.Ref{Repository: repo, Digest: m.Digest}
			i.manifests[ref] = m
			i.complete[ref] = p.Pull(repo, m.Digest) == nil
		}
	}
	return i
}

// observe runs an operation, notes which tags have arrived, and checks the properties 5 to 7.
func (l *lifecycle) observe(p *place, c cause, operation func()) {
	l.Skip(time.Second)
	before := p.now
	operation()
	p.now = l.inventory(p)
	if c != byOperator {
		for ref := range before.manifests {
			l.checkManifest(p, c, before, ref)
		}
	}
	l.checkSpace(p, c)
	for name := range before.tags {
		l.checkTag(p, c, before, name)
	}
	for name, push := range p.now.tags {
		if c != byOperator && !push.Time.Equal(before.tags[name].Time) {
			p.arrived[name] = c != byPush
		}
	}
}

func (l *lifecycle) checkTag(p *place, c cause, before inventory, name sites.Name) {
	was, now := before.tags[name].Digest, p.now.tags[name].Digest
	switch {
	case was == now:
	case p.immutable[name.Tag]:
		l.violate("property 5: %s has changed the immutable tag %s", c, name)
	case l.mirrored(before, name):
		l.violate("property 5: %s has changed the mirrored tag %s", c, name)
	case now != "" && (c == byPush || c == byArrival || c == bySync):
	case name.Tag.AttachedTo() != "": // checkManifest judges signatures
	case c == byOperator, c == byRetention: // checkDecisions judges retention
	case c == bySync && (p.arrived[name] || l.withdrawn(sites.Ref{Repository: name.Repository, Digest: was})):
	default:
		l.violate("property 6: %s has removed the tag %s", c, name)
	}
}

func (l *lifecycle) checkManifest(p *place, c cause, before inventory, ref sites.Ref) {
	if p.now.has(ref) && (p.now.complete[ref] || !before.complete[ref]) {
		return
	}
	if !p.now.has(ref) {
		l.checkRemoved(p, c, ref)
	}
	image := before.owner(ref)
	tags := before.manifests[image].Tags
	mirrored := slices.ContainsFunc(tags, func(t meta.Tag) bool {
		return l.mirrored(before, sites.Name{Repository: ref.Repository, Tag: t})
	})
	switch {
	case c == bySync && l.withdrawn(image):
	case mirrored || p.pods.Load().Manifest(image.Repository, image.Digest) || p == l.centre && l.sent(image):
		l.violate("property 5: %s has damaged %v, which is used, mirrored or rolled out", c, image)
	case c == byEviction && ref.Repository == cachedRepo && p.now.has(ref) && !l.mirror.offline:
	case p.now.has(image):
		l.violate("property 7: %s has removed a part of %v", c, image)
	case c == bySync, c == byRetention && len(tags) > 0, c == byPruning && len(tags) == 0:
	default:
		l.violate("property 6: %s has removed %v", c, ref)
	}
}

// mirrored reports whether the mirror has selected a tag at the upstream, or would select it among the local tags.
func (l *lifecycle) mirrored(in inventory, name sites.Name) bool {
	if !l.mirror.active || name.Repository != cachedRepo {
		return false
	}
	var local []meta.Tag
	for other := range in.tags {
		if other.Repository == cachedRepo {
			local = append(local, other.Tag)
		}
	}
	return slices.Contains(l.mirrorSelects(local), name.Tag) || slices.Contains(l.mirror.polled, name.Tag)
}

func (l *lifecycle) mirrorSelects(tags []meta.Tag) (selected []meta.Tag) {
	if l.mirror.newest == 0 {
		return tags
	}
	for _, b := range slices.Backward(l.builds) {
		if b.series == "1.%d.0" && slices.Contains(tags, b.tag) && len(selected) < l.mirror.newest {
			selected = append(selected, b.tag)
		}
	}
	return selected
}

// sent reports whether the present revision has an image. That includes a pinned revision.
func (l *lifecycle) sent(image sites.Ref) bool {
	all, err := l.Centre.Sent()
	l.Must(err)
	return all["main"] != nil && all["main"].Manifest(image.Repository, image.Digest)
}

func (l *lifecycle) withdrawn(image sites.Ref) bool {
	all, err := l.Centre.Rollouts(l.T.Context(), "")
	l.Must(err)
	return withdraws(all.Withdrawals, image)
}

// prune runs a pruner that keeps no old revisions, and checks property 9.
func (l *lifecycle) prune(p *place) {
	l.logf("%s: prune", p.name)
	l.observe(p, byPruning, func() {
		q := api.PruneRequest{KeepTagRevisions: new(0), KeepYoungerThan: new(time.Duration), DryRun: true}
		preview, err := p.GC.Prune(l.T.Context(), q, "admin")
		l.Must(err)
		q.DryRun = false
		run, err := p.GC.Prune(l.T.Context(), q, "admin")
		l.Must(err)
		if !slices.Equal(preview.Manifests, run.Manifests) || !slices.Equal(preview.Revisions, run.Revisions) {
			l.violate("property 9: the pruner has announced %v, but deleted %v", preview, run)
		}
	})
}

// roundsMax is how often the jobs may run until they rest. One job can give work to another.
const roundsMax = 5

// checkRest checks property 8: soon no job changes anything.
func (l *lifecycle) checkRest() {
	for range roundsMax {
		changed := l.runJobs(l.centre, l.poll)
		if l.shop != nil {
			changed = l.runJobs(l.shop, l.syncShop) || changed
		}
		if !changed {
			return
		}
	}
	l.violate("property 8: the jobs still change images after %d rounds", roundsMax)
}

// runJobs runs each job once, and reports whether one of them has changed anything.
func (l *lifecycle) runJobs(p *place, download func()) (changed bool) {
	for _, job := range []func(*place){func(*place) { download() }, l.evict, l.retain, l.prune, l.collect} {
		before := p.now
		job(p)
		if !maps.Equal(before.complete, p.now.complete) || !reflect.DeepEqual(before.tags, p.now.tags) {
			changed = true
			l.checkSelection()
		}
	}
	return changed
}
