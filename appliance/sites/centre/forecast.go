package centre

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/plain/human"
	"skerry.dev/skerry/appliance/sites"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

// forecastMax limits the losses in a forecast, and the names in each of its lists.
const forecastMax = 20

// A forecast applies the rules of the sites' agent to a change (ADR 282).
type forecast struct {
	*tableBuilder
	all           siteCache
	before, after *rolloutView // they have at least the rollouts that share a repository with the change
	site          *site        // the new settings of a site, or nil

	dropped func() (map[sites.Name]bool, error) // [forecast.droppedTags], called at most once

	risks  []string
	losses map[loss][]string // the sites of each loss
}

// A loss is something that happens to images at a site.
type loss struct {
	text   string
	images digest.Digest // of all names, because text may omit some
}

// lossOf describes the loss of images. format has a verb for their number.
func lossOf(format string, images []string) loss {
	if len(images) == 0 {
		return loss{}
	}
	text := fmt.Sprintf(format, human.Count(len(images), "image", "images")) + ": " + human.List(images, forecastMax)
	return loss{text, digest.FromString(fmt.Sprint(images))}
}

// Forecast returns what the sites would lose if a valid Site or Rollout were stored.
func (c *Centre) Forecast(ctx context.Context, object meta.Resource) (result api.Forecast, err error) {
	t, err := c.table(ctx)
	if err != nil {
		return result, err
	}
	f := &forecast{tableBuilder: t, before: t.rolloutView, after: t.rolloutView, losses: map[loss][]string{}}
	f.dropped = sync.OnceValues(f.droppedTags)
	if f.all, err = c.list(); err != nil || t.stalled != nil {
		return result, cmp.Or(err, t.stalled)
	}
	if t.held {
		f.risks = append(f.risks, api.UnknownLosses+"this registry was restored")
	}

	if object.Kind == resource.SiteKind {
		err = f.changeSite(object)
	} else {
		err = f.changeRollout(ctx, object)
	}
	if err != nil {
		return result, err
	}
	f.compareSites()

	for l, names := range f.losses {
		result.Lines = append(result.Lines,
			fmt.Sprintf("%s (%s) %s", human.Count(len(names), "site", "sites"), human.List(names, forecastMax), l.text))
	}
	slices.Sort(result.Lines)
	result.Lines = append(human.First(result.Lines, forecastMax), f.risks...)
	result.Digest = digest.FromString(fmt.Sprint(f.losses))
	return result, nil
}

// changeSite names the settings that take something from a site. The others only decide when images arrive.
func (f *forecast) changeSite(object meta.Resource) (err error) {
	if f.site, err = parseSite(object); err != nil || f.all.sites[f.site.name].value == nil {
		return err
	}
	was, now := f.all.sites[f.site.name].value.spec, f.site.spec
	if now.Managed && !was.Managed {
		f.risks = append(f.risks, "as a managed site, "+f.site.name+" lets rollouts move and delete its preloaded tags, "+
			"and permanently deletes removed images if it needs space")
	}
	dropped := func(platform string) bool { return !slices.Contains(now.Platforms, platform) }
	if len(now.Platforms) > 0 && (len(was.Platforms) == 0 || slices.ContainsFunc(was.Platforms, dropped)) {
		f.risks = append(f.risks, "the site "+f.site.name+" deletes no platform, but gets new images only for "+
			strings.Join(now.Platforms, ", ")+", so its other machines cannot pull them")
	}
	return nil
}

// changeRollout sets f.before and f.after for the change of a rollout.
func (f *forecast) changeRollout(ctx context.Context, object meta.Resource) error {
	changed, err := resource.ReadRollout(object.Doc)
	if err != nil {
		return err
	}
	before := cmp.Or(f.rollout(changed.Name), &rollout{banned: f.banned})
	next := *before
	next.Rollout, next.version = changed, unstored
	if err := f.selectImages(ctx, &next); err != nil {
		return err
	}

	touched := map[meta.RepoName]bool{}
	for _, i := range slices.Concat(before.images, next.images) {
		touched[i.Repository] = true
	}
	f.before, f.after = &rolloutView{}, &rolloutView{rollouts: []*rollout{&next}}
	for _, r := range f.rollouts {
		if !slices.ContainsFunc(r.images, func(i sites.Image) bool { return touched[i.Repository] }) {
			continue
		}
		f.before.rollouts = append(f.before.rollouts, r)
		if r != before {
			f.after.rollouts = append(f.after.rollouts, r)
		}
	}
	return nil
}

// selectImages gives next the images that it would select, even if it is paused.
func (f *forecast) selectImages(ctx context.Context, next *rollout) error {
	selected := func(s versionedValue[*site]) bool { return next.Selects(s.value.labels) }
	if !slices.ContainsFunc(slices.Collect(maps.Values(f.all.sites)), selected) {
		return nil
	}

	f.centre.changing.Lock()
	defer f.centre.changing.Unlock()
	s, err := f.centre.selection(ctx, next)
	why, stalled := errors.AsType[stalledError](err)
	if !stalled {
		next.images = s.images
		return err
	}
	if len(next.images) > 0 {
		reason, _, _ := strings.Cut(why.problem, "; ")
		f.risks = append(f.risks, api.UnknownLosses+reason)
	}
	return nil
}

// compareSites adds the losses of all sites. It compares the images once for the sites that have the same rollouts.
func (f *forecast) compareSites() {
	known := map[string]siteLosses{}
	for _, name := range slices.Sorted(maps.Keys(f.all.sites)) {
		s := f.all.sites[name].value
		next := s
		if f.site != nil {
			next = f.site
		}
		if next.name != name { // the change is about another site
			continue
		}

		before, after := f.before.of(s), f.after.of(next)
		key := fmt.Sprint(before, after, s.spec.Managed, next.spec.Managed) // the addresses of the rollouts
		if _, is := known[key]; !is {
			known[key] = f.compareRollouts(before, after, s.spec.Managed, next.spec.Managed)
		}
		all := known[key]
		for _, l := range []loss{all.deleted, all.unsure, all.released, f.leftovers(s, all.tidied)} {
			if l.text != "" {
				f.losses[l] = append(f.losses[l], name)
			}
		}
	}
}

// siteLosses has the images that no rollout of a site has any more.
type siteLosses struct {
	deleted, unsure, released loss

	tidied map[meta.RepoName]bool // the site begins to delete the images of former rollouts there
}

func (f *forecast) compareRollouts(before, after []*rollout, wasManaged, managed bool) siteLosses {
	seen, stays, tidied := map[string]bool{}, map[string]bool{}, map[meta.RepoName]bool{}
	withDigest := func(i sites.Image) string { return i.String() + "@" + human.Digest(i.Digest) }
	for _, r := range after {
		stays[r.Name] = true
		for _, i := range r.images {
			seen[i.String()], seen[withDigest(i)], tidied[i.Repository] = true, true, managed
		}
	}

	var deleted, unsure, released []string
	for _, r := range before {
		for _, i := range r.banned.without(r.images) {
			name := i.String()
			if seen[name] { // the tag moves to another image
				name = withDigest(i)
			}
			switch {
			case seen[withDigest(i)]:
			case stays[r.Name], tidied[i.Repository]:
				deleted = append(deleted, name)
			case f.mayBeDropped(i):
				unsure = append(unsure, name)
			default:
				released = append(released, name)
			}
			seen[withDigest(i)] = true
		}
	}

	maps.DeleteFunc(tidied, func(repo meta.RepoName, is bool) bool {
		return !is || wasManaged && slices.ContainsFunc(before, func(r *rollout) bool { return r.repos[repo] })
	})
	return siteLosses{
		lossOf("will delete %s", deleted), lossOf("may delete %s that another rollout has dropped", unsure),
		lossOf("will no longer keep %s safe from retention and pruning", released), tidied,
	}
}

// mayBeDropped reports whether another rollout may have dropped the tag of i. A site completes that deletion as soon as
// no rollout has the tag.
func (f *forecast) mayBeDropped(i sites.Image) bool {
	dropped, err := f.dropped()
	return err != nil || dropped[i.Name()]
}

// droppedTags returns the tags that a rollout had in a stored revision, and no longer has.
func (f *forecast) droppedTags() (map[sites.Name]bool, error) {
	dropped := map[sites.Name]bool{}
	for _, r := range f.rollouts {
		for _, d := range r.history.Revisions {
			images, err := f.centre.revisions.Images(d, "")
			if err != nil {
				return nil, err
			}
			for _, i := range images {
				if r.tags[i.Name()] == "" {
					dropped[i.Name()] = true
				}
			}
		}
	}
	return dropped, nil
}

// leftovers returns the images of former rollouts that a site has reported in these repositories.
func (f *forecast) leftovers(s *site, repos map[meta.RepoName]bool) loss {
	l := f.all.logins[s.name].value
	last, _ := f.lastContact(s)
	if len(repos) == 0 || last == nil && (l.UID != s.uid || l.SecretHash == "" && !l.Disk) {
		return loss{}
	}
	v, err := f.centre.narrow(f.rolloutView, l.Scope)
	_, state := v.wanted(s, false)
	if err != nil || last == nil || last.Report.State != l.salted(state) ||
		last.Report.Kept.LeftoverCount > len(last.Report.Kept.Leftovers) {
		return loss{text: "may delete images of former rollouts; which ones is unknown without a complete, current report"}
	}
	names := slices.DeleteFunc(slices.Clone(last.Report.Kept.Leftovers), func(image string) bool {
		repo, _, _ := strings.Cut(strings.Replace(image, "@", ":", 1), ":")
		return !repos[meta.RepoName(repo)]
	})
	return lossOf("may delete %s of former rollouts", names)
}
