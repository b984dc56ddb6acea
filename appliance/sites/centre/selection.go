package centre

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"skerry.dev/skerry/appliance/api/problem"
	"skerry.dev/skerry/appliance/images/newest"
	"skerry.dev/skerry/appliance/names"
	"skerry.dev/skerry/appliance/sites"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

// selectedImages has the tags and digests that a rollout asks for.
type selectedImages struct {
	images     []sites.Image // sorted by name
	displaced  []sites.Image // highest versions of the present revision that an entry has lost to other tags
	leftOut    []deniedImage
	bare       bool   // all selected images of a repository are left out
	warning    string // why a selected tag may not be the newest
	byArrivals bool   // the order of imported tags may have decided

	caches     []string // the names of the images that are build caches
	onlyCaches bool     // see competingTags
}

func (s *selectedImages) add(part selectedImages) {
	s.images = append(s.images, part.images...)
	s.displaced = append(s.displaced, part.displaced...)
	s.leftOut = append(s.leftOut, part.leftOut...)
	s.caches = append(s.caches, part.caches...)
	s.warning = cmp.Or(s.warning, part.warning)
	s.byArrivals = s.byArrivals || part.byArrivals
}

func (s selectedImages) isEmpty() bool { return len(s.images)+len(s.leftOut) == 0 }

func byName(a, b sites.Image) int {
	return cmp.Or(cmp.Compare(a.Repository, b.Repository), cmp.Compare(a.Tag, b.Tag))
}

// describeDisplaced describes the loss of a highest version, or returns "".
func (s selectedImages) describeDisplaced() string {
	for _, i := range s.displaced {
		if _, kept := slices.BinarySearchFunc(s.images, i, byName); !kept {
			return fmt.Sprintf("other tags replace the highest version %s at the sites (order: version prevents this)", i)
		}
	}
	return ""
}

// selection returns the images of the pin, or those that spec.images selects now. It may return a stalledError.
func (c *Centre) selection(ctx context.Context, r *rollout) (s selectedImages, err error) {
	if r.pinned() {
		s.images, err = c.pinnable(r, r.Spec.Revision)
		if err != nil {
			return s, err
		}
		s.caches, err = c.cachesAmong(s.images)
		return s, err
	}
	rules, err := c.admissionRules()
	if err != nil {
		return s, err
	}
	c.choices.dropUnless(rules)
	for n, spec := range r.Spec.Images {
		part, err := c.selectEntry(ctx, r, n)
		if err != nil {
			return s, err
		}
		if part.isEmpty() {
			return s, degraded("spec.images[%d] matches no tag of %s; push one, or %s",
				n, spec.Repository, problem.EditRollout.For(r.Name))
		}
		s.add(part)
	}
	c.keepUntilReplaced(r, &s)
	slices.SortFunc(s.images, byName)
	s.images = slices.CompactFunc(s.images, func(a, b sites.Image) bool { return a.Name() == b.Name() })
	if len(s.images) > resource.RolloutImagesMax {
		return s, degraded("spec.images selects %d images: expected at most %d; set newest, or split the rollout",
			len(s.images), resource.RolloutImagesMax)
	}
	return s, nil
}

// selectEntry returns the images that spec.images[n] selects in all its repositories.
func (c *Centre) selectEntry(ctx context.Context, r *rollout, n int) (s selectedImages, err error) {
	repos, err := c.repositories(r.Spec.Images[n])
	if err != nil {
		return s, err
	}

	var caches selectedImages
	for _, repo := range repos {
		part, err := c.choose(ctx, r, repo, n)
		if err != nil {
			return s, err
		}
		if part.onlyCaches {
			caches.add(part)
		} else {
			s.add(part)
		}
	}

	if s.isEmpty() {
		return caches, nil
	}
	return s, nil
}

// repositories returns the repository of an entry, or those that match its pattern.
func (c *Centre) repositories(spec resource.RolloutImages) (all []meta.RepoName, err error) {
	const pageSize = 100
	name, pattern := spec.Namespace()
	if !pattern {
		if c.Names != nil {
			name = names.Source(c.Names, name)
		}
		return []meta.RepoName{meta.RepoName(name)}, nil
	}

	prefix := name + "/"
	for last := prefix; ; {
		page, more, err := c.Meta.Repositories(last, pageSize)
		for _, repo := range page {
			last = string(repo)
			if !strings.HasPrefix(last, prefix) {
				return all, err
			}
			all = append(all, repo)
		}
		if err != nil || !more {
			return all, err
		}
	}
}

// tagged returns the tags of a repository that fit, the last written first. Signatures are left out, because they come
// with their images.
func (c *Centre) tagged(repo meta.RepoName, fits func(string) bool) (all []newest.Tag, err error) {
	var names []meta.Tag
	err = c.Meta.EachTag(repo, "", meta.UseFacts{}, func(u meta.ImageUse) bool {
		if u.Tag.AttachedTo() == "" && fits(string(u.Tag)) {
			names = append(names, u.Tag)
		}
		return true
	})
	if err != nil && !meta.Absent(err) {
		return nil, err
	}
	for _, name := range names {
		if tag, err := c.Meta.ResolveTag(repo, name); err == nil {
			all = append(all, newest.Tag{Name: name, Digest: tag.Digest, Written: tag.Time, Actor: tag.Actor})
		} else if !meta.Absent(err) {
			return nil, err
		}
	}
	slices.SortFunc(all, func(a, b newest.Tag) int {
		return cmp.Or(b.Written.Compare(a.Written), cmp.Compare(b.Name, a.Name))
	})
	return all, nil
}

// usesPushOrder reports whether the order of pushes decides which of the tags an entry selects.
func usesPushOrder(spec resource.RolloutImages, tags []newest.Tag) bool {
	if spec.Newest == 0 || spec.Order == resource.OrderVersion {
		return false
	}
	noVersion := func(t newest.Tag) bool { return len(resource.ByVersion([]string{string(t.Name)})) == 0 }
	return spec.Order == resource.OrderPushed || slices.ContainsFunc(tags, noVersion)
}

// chooseAnew is choose without its cache. stable is set unless the choice depends on the history or on dates.
func (c *Centre) chooseAnew(
	ctx context.Context, r *rollout, repo meta.RepoName, n int,
) (s selectedImages, stable bool, err error) {
	spec := r.Spec.Images[n]
	tags, err := c.tagged(repo, func(tag string) bool {
		return r.Fits[n](tag) && (spec.Order != resource.OrderVersion || resource.IsVersion(tag))
	})
	if err != nil {
		return s, false, err
	}
	groups, onlyCaches, err := c.competingTags(r, spec, repo, tags)
	if err != nil {
		return s, false, err
	}

	stable = true
	for _, group := range groups {
		all := &candidateTags{spec: spec, present: r.tags}
		if err := c.addCandidates(ctx, all, r, repo, group); err != nil {
			return s, false, err
		}

		var part selectedImages
		all.addTo(&part)
		part.leftOut = all.leftOut(part.images)
		if err := all.noteArrivals(&part, part.images); err != nil {
			return s, false, c.stallForDate(err)
		}
		s.add(part)
		stable = stable && !all.fellBack && len(all.reordered) == 0
	}

	s.onlyCaches = onlyCaches
	s.caches, err = c.cachesAmong(s.images)
	return s, stable, err
}

// addCandidates adds tags of a repository, the newest first.
func (c *Centre) addCandidates(
	ctx context.Context, all *candidateTags, r *rollout, repo meta.RepoName, tags []newest.Tag,
) (err error) {
	if usesPushOrder(all.spec, tags) {
		all.reordered = fromLastArrival(tags)
		all.order, err = c.orderByAge(ctx, repo, tags)
		if err != nil {
			return err
		}
		tags = all.order.Tags
	}

	for _, t := range tags {
		if err := c.addCandidate(all, r, sites.Image{Repository: repo, Tag: t.Name, Digest: t.Digest}); err != nil {
			return err
		}
	}
	return nil
}

func (c *Centre) addCandidate(to *candidateTags, r *rollout, i sites.Image) error {
	if c.isOnlyWithdrawn(r, i) {
		return c.addWithdrawn(to, r, i)
	}
	to.offered = append(to.offered, i)
	v, err := c.verdict(r, i)
	if err != nil {
		return err
	}
	if !v.Admitted() {
		return c.addDenied(to, r, deniedImage{i, v})
	}
	to.good = append(to.good, i)
	return nil
}

// addFallback adds the last image that was sent under the name of i and that sites can still fetch, if there is one.
func (c *Centre) addFallback(to *candidateTags, r *rollout, i sites.Image) (found bool, err error) {
	earlier, err := c.sentAs(r, i)
	if err != nil {
		return false, err
	}
	for _, e := range r.banned.without(earlier) {
		v, err := c.verdict(r, e)
		if err != nil {
			return false, err
		}
		usable, err := measure(c.Meta.DB, &e)
		if err != nil {
			return false, err
		}
		// Sites keep the present image while its successor is denied, even if it is no longer complete here.
		held := r.tags[e.Name()] == e.Digest && !c.isOnlyWithdrawn(r, i)
		usable = usable || held
		if usable && v.Admitted() {
			to.good, to.fellBack = append(to.good, e), true
			return true, nil
		}
	}
	return false, nil
}

// addWithdrawn adds a tag whose image is withdrawn. If possible, the tag falls back to an image from the history.
func (c *Centre) addWithdrawn(to *candidateTags, r *rollout, i sites.Image) error {
	if found, err := c.addFallback(to, r, i); found || err != nil {
		return err
	}
	earlier, err := c.sentAs(r, i)
	if err != nil {
		return err
	}
	if len(earlier) > 0 {
		to.recalled = append(to.recalled, i)
	}
	// A tag that was pushed later replaces this one. Nothing replaces a moving tag, because a site that lags keeps its
	// working image under that tag only while the revision names the tag.
	changes, err := c.Meta.History(i.Repository, i.Tag)
	moving := slices.ContainsFunc(changes, func(e meta.TagEvent) bool { return e.Digest != i.Digest })
	if moving || len(to.good) == 0 {
		to.unreplaced = append(to.unreplaced, i)
	}
	if meta.Absent(err) {
		return nil
	}
	return err
}

// sentAs returns the images that the history has under the name of i, from the present entry backwards.
func (c *Centre) sentAs(r *rollout, i sites.Image) (all []sites.Image, err error) {
	for _, e := range r.history.Entries[max(r.history.find(r.content), 0):] {
		images, err := c.revisions.Images(e.Revision, "")
		if err != nil {
			return nil, err
		}
		if at, found := slices.BinarySearchFunc(images, i, byName); found && !e.Skipped {
			all = append(all, images[at])
		}
	}
	return all, nil
}
