package centre_test

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/oci/ocitest"
	"skerry.dev/skerry/appliance/sites"
	"skerry.dev/skerry/meta"
)

// versionSeries is the series of the tags that are versions.
const versionSeries = "1.%d.0"

// A fact is a tag with the truth about it. The checks compare facts in pairs, and share no code with the ranking.
type fact struct {
	meta.LastPush
	name     sites.Name
	arrived  bool
	position int // in the true order
	series   string
	number   int
	date     time.Time // zero if the registry cannot know it, or must not believe it
}

// facts returns the tags of all builds, except the restored ones.
func (l *lifecycle) facts(p *place) (all []fact) {
	for name, push := range p.now.tags {
		f := fact{LastPush: push, name: name, arrived: p.arrived[name], position: l.position(push.Digest)}
		if f.position < 0 || push.Restored {
			continue
		}
		f.series, f.number = l.named(name.Tag).series, l.named(name.Tag).number
		b := l.builds[f.position]
		readable := func(i ocitest.Image) bool { return p.HasConfig(name.Repository, i) }
		if b.date.Year() == 2020 && slices.ContainsFunc(b.Platforms(), readable) {
			f.date = b.date
		}
		all = append(all, f)
	}
	slices.SortFunc(all, func(a, b fact) int {
		return cmp.Or(cmp.Compare(a.name.Tag, b.name.Tag), cmp.Compare(a.name.Repository, b.name.Repository))
	})
	return all
}

// A standing has the numbers of tags that are ahead of a tag, by each measure.
type standing struct {
	truly, written, pushed, clearly, received int
}

func (f fact) standingAmong(all []fact) standing {
	ahead := func(is func(fact) bool) (n int) {
		for _, other := range all {
			if other.name.Repository == f.name.Repository && is(other) {
				n++
			}
		}
		return n
	}
	// This is the order of release 1.2.0. It ranks by both times, and keeps the first tags of each ranking.
	later := func(counts func(fact) bool) int {
		return min(ahead(func(o fact) bool { return counts(o) && cmp.Or(o.Time.Compare(f.Time), o.breakTie(f)) > 0 }),
			ahead(func(o fact) bool { return counts(o) && cmp.Or(o.Perhaps.Compare(f.Perhaps), o.breakTie(f)) > 0 }))
	}
	return standing{
		truly:   ahead(func(o fact) bool { return o.position > f.position }),
		written: later(func(fact) bool { return true }),
		pushed:  later(func(o fact) bool { return !o.arrived }),
		clearly: ahead(func(o fact) bool { return o.arrived && o.displaces(f) }),
		received: ahead(func(o fact) bool {
			return !o.arrived && cmp.Or(cmp.Compare(o.Image, f.Image), o.Time.Compare(f.Time), o.breakTie(f)) > 0
		}),
	}
}

// breakTie is positive if f counts as later than another tag with the same time.
func (f fact) breakTie(other fact) int {
	a, b := f.name.Tag, other.name.Tag
	return cmp.Or(f.Moved.Compare(other.Moved), cmp.Compare(f.Image, other.Image), len(a)-len(b), cmp.Compare(a, b))
}

// displaces reports whether f is clearly newer than another arrived tag.
func (f fact) displaces(other fact) bool {
	if f.series != "" && f.series == other.series {
		return f.number > other.number && !f.date.Before(other.date)
	}
	return other.series != versionSeries && !other.date.IsZero() && f.date.After(other.date)
}

// among reports whether a tag counts as one of the newest n, apart from the order of release 1.2.0.
func (f fact) among(n int, s standing) bool {
	if f.arrived {
		return s.clearly < n
	}
	return s.pushed < n
}

// retain runs retention, and checks property 9.
func (l *lifecycle) retain(p *place) {
	l.logf("%s: run retention", p.name)
	before, facts := p.now, l.facts(p)
	var preview, run api.RetentionReport
	l.observe(p, byRetention, func() {
		var err error
		preview, err = p.Editor.Retain(l.request(), api.RetentionRequest{DryRun: true}, "pruner")
		l.Must(err)
		run, err = p.Editor.Retain(l.request(), api.RetentionRequest{}, "pruner")
		l.Must(err)
	})
	if !slices.Equal(preview.Images, run.Images) {
		l.violate("property 9: retention has announced %v, but reports %v", preview.Images, run.Images)
	}
	for _, t := range preview.Images {
		name := sites.Name{Repository: t.Repository, Tag: t.Tag}
		if _, stays := p.now.tags[name]; stays == t.Delete {
			l.violate("property 9: the preview was wrong about %s", name)
		} else if t.Delete && before.tags[name].Restored {
			l.violate("property 3: retention has deleted the restored tag %s", name)
		}
	}
	l.checkDecisions(p, before, facts)
}

// checkDecisions checks the properties 1, 3 and 4.
func (l *lifecycle) checkDecisions(p *place, before inventory, facts []fact) {
	used, err := p.Keep.FromCollection(l.T.Context())
	l.Must(err)
	laws := l.lawsFor(p, facts)
	unruled := map[sites.Name]fact{}
	for _, f := range facts {
		s := f.standingAmong(facts)
		needed := p.count == 0 || p.immutable[f.name.Tag] || l.mirrored(before, f.name) || l.isYoung(p, before, f) ||
			used.Manifest(f.name.Repository, f.Digest) || used.Tag(f.name.Repository, f.name.Tag)
		switch _, stays := p.now.tags[f.name]; {
		case stays && (needed || laws[f.name] != "" || s.written < p.count || f.among(p.count, s)):
		case stays:
			unruled[f.name] = f
		case s.truly == 0 && f.among(1, s):
			l.violate("property 1: retention has deleted the current release %s", f.name)
		case s.written < p.count:
			l.violate("property 3: retention has deleted %s, which release 1.2.0 keeps", f.name)
		case !f.arrived && s.pushed < p.count:
			l.violate("property 4: retention has deleted %s, one of the last pushes", f.name)
		case p.count == 0 || f.among(p.count, s):
			l.violate("property 6: retention has deleted %s against its rule", f.name)
		case laws[f.name] != "":
			l.violate(laws[f.name]+": retention has deleted %s", f.name)
		}
	}
	previous := l.checkPrevious(p, before, unruled)
	for _, f := range unruled {
		if !previous[f.image()] {
			l.violate("property 3: no rule keeps %s, but it stays", f.name)
		}
	}
}

// checkSelection updates the rollout, and checks property 2.
func (l *lifecycle) checkSelection() {
	all, err := l.Centre.Rollouts(l.T.Context(), "")
	l.Must(err)
	if !l.ranked || all.Rollouts[0].Pinned != "" || all.Rollouts[0].State == api.StateDegraded {
		return
	}
	if all.Rollouts[0].Pending != "" {
		l.changeRollout(api.RolloutChange{Name: "main"})
	}
	details, err := l.Centre.Rollouts(l.T.Context(), "main")
	l.Must(err)
	if now := details.Rollouts[0].Names; !slices.Equal(now, l.selection) {
		l.selection, l.previousSelection = now, l.selection
	}
	names := strings.Join(l.selection, " ")
	sent, err := l.Centre.Sent()
	l.Must(err)
	facts := slices.DeleteFunc(l.facts(l.centre), func(f fact) bool {
		return f.name.Repository != ownRepo || withdraws(all.Withdrawals, sites.Ref{Repository: ownRepo, Digest: f.Digest})
	})
	for _, f := range facts {
		if !f.arrived || strings.Count(names, f.Digest.String()) > 1 || !sent["main"].Tag(ownRepo, f.name.Tag) {
			continue // a second tag of an image can be selected with the first
		}
		kept := strings.Contains(strings.Join(l.previousSelection, " "), f.Digest.String())
		preferred := (kept || f.series == versionSeries) && l.hadWithdrawnVersion(all.Withdrawals)
		at := slices.IndexFunc(facts, func(o fact) bool {
			if preferred && o.series != versionSeries {
				return false
			}
			return l.supersedes(o, f) && !sent["main"].Tag(ownRepo, o.name.Tag)
		})
		if at >= 0 {
			l.violate("property 2: the rollout selects %s, but not %s", f.name, facts[at].name)
		}
	}
}

// hadWithdrawnVersion reports whether a version of the previous selection is withdrawn. Another version then takes
// its place, and the rest stays, even if other tags are newer.
func (l *lifecycle) hadWithdrawnVersion(withdrawals []api.Withdrawal) bool {
	return slices.ContainsFunc(l.previousSelection, func(image string) bool {
		tag, d, _ := strings.Cut(strings.TrimPrefix(image, string(ownRepo)+":"), "@")
		return l.named(meta.Tag(tag)).series == versionSeries &&
			withdraws(withdrawals, sites.Ref{Repository: ownRepo, Digest: digest.Digest(d)})
	})
}

// supersedes reports whether a rollout must prefer f to another tag, which has arrived.
func (l *lifecycle) supersedes(f, other fact) bool {
	if f.series != "" && f.series == other.series {
		return f.number > other.number
	}
	released := cmp.Or(other.date, other.Time)
	if !f.arrived {
		return f.Time.After(released)
	}
	for name := range l.centre.now.tags {
		b := l.named(name.Tag)
		if name.Repository == ownRepo && f.series != "" && b.series == f.series && b.number > f.number {
			return false // f ranks below that tag, which can be older
		}
	}
	return cmp.Or(f.date, f.Time).After(released)
}
