package centre

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/api/problem"
	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/appliance/sites"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

// Withdraw is [api.SitesOperator.Withdraw].
func (c *Centre) Withdraw(ctx context.Context, q api.WithdrawRequest) (result api.Withdrawn, err error) {
	named, err := parseImage(q.Image)
	if err != nil {
		return result, err
	}
	if err := c.requireLeader(ctx); err != nil {
		return result, err
	}

	c.changing.Lock()
	defer c.changing.Unlock()
	_ = c.resolveAllLocked(ctx) // a withdrawal must work even if this fails; describeEffect reports that
	v, err := c.view()
	if err != nil {
		return result, err
	}

	list := slices.Clone(v.withdrawals)
	if q.Lift {
		list, result.Withdrawals, err = c.liftByAnyName(list, named)
	} else {
		list, result, err = c.withdraw(v, list, named)
	}
	if err != nil {
		return result, err
	}
	if !slices.Equal(list, v.withdrawals) {
		if err := withdrawalsKind.PutCompressed(ctx, c.Meta, "", withdrawalsName, list); err != nil {
			return result, err
		}
		c.Log.InfoContext(ctx, "withdrawals changed", "image", result.Withdrawals[0].String(), "lifted", q.Lift)
	}

	c.describeEffect(ctx, v, &result)
	if !q.Lift {
		result.Warnings = append(result.Warnings, c.oldSitesWarnings()...)
	}
	return result, nil
}

// describeEffect updates the rollouts after a withdrawal or a lift, and adds to result what the sites get now.
func (c *Centre) describeEffect(ctx context.Context, before *rolloutView, result *api.Withdrawn) {
	stalled := c.resolveAllLocked(ctx)
	v, err := c.view()
	if err = errors.Join(stalled, err); err != nil {
		result.Warnings = append(result.Warnings, "sites get no replacement yet: "+err.Error())
		return
	}
	for _, r := range v.rollouts {
		if was := before.rollout(r.Name); was != nil && was.content != r.content {
			result.Changes = append(result.Changes, r.Name+": "+describeChange(was.images, r.images))
		}
		if warning := c.describeUnreplaced(r, result.Withdrawals[0]); warning != "" {
			result.Warnings = append(result.Warnings, "the rollout "+r.Name+" "+warning)
		}
	}
}

// describeUnreplaced returns why sites get nothing in place of a withdrawn image, or "".
func (c *Centre) describeUnreplaced(r *rollout, w api.Withdrawal) string {
	inRepository := func(i sites.Image) bool { return i.Repository == w.Repository }
	at := slices.IndexFunc(r.images, func(i sites.Image) bool { return inRepository(i) && i.Digest == w.Digest })
	switch {
	case w.Lifted || at < 0:
		return ""
	case r.pinned():
		return "is pinned to this image, so its sites get no replacement; " + c.repinAdvice(r)
	case r.Spec.Paused:
		return "is paused, so its sites get no replacement; " + problem.ResumeRollout.For(r.Name).Text
	case r.awaitsReplacement():
		return "sends no replacement yet: " + r.history.Problem
	case !slices.ContainsFunc(r.banned.without(r.images), inRepository):
		return fmt.Sprintf("has no other image of %s, so its sites may be left with none; push a working version",
			w.Repository)
	case !resource.IsVersion(string(r.images[at].Tag)):
		return fmt.Sprintf("has no earlier image for %s, so its sites lose this tag", r.images[at])
	}
	return ""
}

// repinAdvice says how a pinned rollout gets away from a withdrawn image. It suggests an undo only if that can work.
func (c *Centre) repinAdvice(r *rollout) string {
	previous, err := c.undoTarget(r)
	if err == nil {
		_, err = c.pinnable(r, previous)
	}
	if err != nil {
		return "promote or pin a revision without it, or " + problem.UnpinRollout.For(r.Name).Text
	}
	return problem.UndoRollout.For(r.Name).Text
}

// parseImage returns the repository, and the tag or the digest, of an image as a user names it.
func parseImage(text string) (w api.Withdrawal, err error) {
	repo, tag, d, err := remote.Cut(text)
	if err == nil {
		w.Repository, err = meta.ParseRepoName(repo)
	}
	if err == nil && tag != "" {
		w.Tag, err = meta.ParseTag(tag)
	}
	w.Digest = d
	if err != nil || tag == "" && d == "" {
		return w, fmt.Errorf("%w: image %.300q: expected REPOSITORY:TAG or REPOSITORY@DIGEST", api.ErrInvalid, text)
	}
	return w, nil
}

// withdraw adds an image to the list, unless it is there.
func (c *Centre) withdraw(
	v *rolloutView, list []api.Withdrawal, w api.Withdrawal,
) (_ []api.Withdrawal, result api.Withdrawn, err error) {
	if w.Digest == "" {
		if w, err = c.imageOfTag(v, w); err != nil {
			return nil, result, err
		}
	} else if !c.wasSent(v, sites.Ref{Repository: w.Repository, Digest: w.Digest}) {
		result.Warnings = []string{"no rollout has this image in its history, so sites may remove nothing; " +
			"check the repository and the digest. For a multi-platform image, name its tag"}
	}
	at := slices.IndexFunc(list, func(o api.Withdrawal) bool {
		return !o.Lifted && o.Repository == w.Repository && o.Digest == w.Digest
	})
	if at < 0 {
		w.ID = rand.Text()[:16]
		at, list = len(list), append(list, w)
	} else {
		result.Warnings = append(result.Warnings,
			"the image was already withdrawn; to withdraw another image of a tag, name its digest")
	}
	result.Withdrawals = []api.Withdrawal{list[at]}
	for _, r := range v.rollouts {
		for _, i := range r.images {
			if i.Digest == w.Digest && i.Repository != w.Repository && !slices.Contains(result.Elsewhere, i.String()) {
				result.Elsewhere = append(result.Elsewhere, i.String())
			}
		}
	}
	return list, result, nil
}

// wasSent reports whether a stored revision has the image.
func (c *Centre) wasSent(v *rolloutView, ref sites.Ref) bool {
	for _, r := range v.rollouts {
		for _, d := range r.history.Revisions {
			images, _ := c.revisions.Images(d, "") // a withdrawal must work even if this fails
			if slices.ContainsFunc(images, func(i sites.Image) bool { return i.Ref() == ref }) {
				return true
			}
		}
	}
	return false
}

// imageOfTag returns w with the digest that its tag means. After a withdrawal or a block, the command must not hit the
// image to which the tag has fallen back.
func (c *Centre) imageOfTag(v *rolloutView, w api.Withdrawal) (api.Withdrawal, error) {
	here, err := c.Meta.ResolveTag(w.Repository, w.Tag)
	if err != nil && !meta.Absent(err) {
		return w, err
	}
	if i := (sites.Image{Repository: w.Repository, Digest: here.Digest}); v.banned.has(i) || c.isBlocked(i) {
		w.Digest = here.Digest
		return w, nil
	}
	if w, err = c.withDigest(v, w); err != nil {
		return w, err
	}
	if w.Digest == here.Digest || v.banned.has(sites.Image{Repository: w.Repository, Digest: w.Digest}) {
		return w, nil
	}
	for _, earlier := range v.withdrawals {
		if !earlier.Lifted && earlier.Repository == w.Repository && earlier.Tag == w.Tag {
			return w, fmt.Errorf("%w: %s is already withdrawn; to also withdraw the image that sites have under this "+
				"tag, name it as %s@%s", api.ErrConflict, earlier, w.Repository, w.Digest)
		}
	}
	return w, nil
}

// withDigest finds the image of a tag. Present revisions come first, because the sites have their images. Then come the
// tags of the centre, and at last earlier revisions, which a site that is away may still have.
func (c *Centre) withDigest(v *rolloutView, w api.Withdrawal) (api.Withdrawal, error) {
	name := sites.Name{Repository: w.Repository, Tag: w.Tag}
	for age := range 2 * revisionsKept { // those sent last, and those that name entries
		for _, r := range v.rollouts {
			i, found := c.imageIn(r, age, name)
			if found && w.Digest != "" && w.Digest != i.Digest {
				return w, fmt.Errorf("%w: rollouts have two images for %s: %s and %s; name one as %s@DIGEST",
					api.ErrConflict, i, w.Digest, i.Digest, i.Repository)
			}
			if found {
				w.Digest = i.Digest
			}
		}
		if tag, err := c.Meta.ResolveTag(w.Repository, w.Tag); w.Digest == "" && err == nil {
			w.Digest = tag.Digest
		}
		if w.Digest != "" {
			return w, nil
		}
	}
	return w, fmt.Errorf("%w: there is no image %s:%s; check the name, or give it as %[2]s@DIGEST",
		meta.ErrNotFound, w.Repository, w.Tag)
}

// imageIn returns the image of a tag in a revision of r. The present revision has the age 0.
func (c *Centre) imageIn(r *rollout, age int, name sites.Name) (_ sites.Image, found bool) {
	if age >= len(r.history.Revisions) {
		return sites.Image{}, false
	}
	if revision, err := c.revisions.Get(r.history.Revisions[age]); err == nil {
		if at := slices.IndexFunc(revision.Images, func(i sites.Image) bool { return i.Name() == name }); at >= 0 {
			return revision.Images[at], true
		}
	}
	return sites.Image{}, false
}

// liftByAnyName is lift, and also finds an image that was withdrawn by its digest or by another of its tags.
func (c *Centre) liftByAnyName(list []api.Withdrawal, named api.Withdrawal) (all, lifted []api.Withdrawal, err error) {
	reported := c.reportedWithdrawals()
	all, lifted, unknown := lift(list, reported, named)
	if unknown == nil || named.Digest != "" {
		return all, lifted, unknown
	}
	tag, err := c.Meta.ResolveTag(named.Repository, named.Tag)
	switch {
	case meta.Absent(err):
		return nil, nil, unknown
	case err != nil:
		return nil, nil, err
	}
	named.Digest = tag.Digest
	return lift(list, reported, named)
}

// lift marks the withdrawals of an image as lifted. They stay in the list, because a site may be away for months. It
// also lifts the reported withdrawals of the image, which a restored centre has lost.
func lift(list, reported []api.Withdrawal, named api.Withdrawal) (all, lifted []api.Withdrawal, err error) {
	images := map[sites.Ref]bool{}
	for _, w := range slices.Concat(list, reported) {
		if !w.Lifted && w.Repository == named.Repository &&
			(w.Digest == named.Digest || named.Digest == "" && w.Tag == named.Tag) {
			images[sites.Ref{Repository: w.Repository, Digest: w.Digest}] = true
		}
	}
	for _, w := range reported {
		if images[sites.Ref{Repository: w.Repository, Digest: w.Digest}] &&
			!slices.ContainsFunc(list, func(o api.Withdrawal) bool { return o.ID == w.ID }) {
			list = append(list, w)
		}
	}
	for n, w := range list {
		if !w.Lifted && images[sites.Ref{Repository: w.Repository, Digest: w.Digest}] {
			list[n].Lifted = true
			lifted = append(lifted, list[n])
		}
	}
	if len(lifted) == 0 {
		return nil, nil, fmt.Errorf("%w: this image is not withdrawn; skerry rollout list shows the withdrawn images",
			meta.ErrNotFound)
	}
	return list, lifted, nil
}

// reportedWithdrawals returns the withdrawals that sites keep although the centre lacks them.
func (c *Centre) reportedWithdrawals() (all []api.Withdrawal) {
	c.mu.Lock()
	defer c.mu.Unlock()
	seen := map[string]bool{}
	for _, page := range c.memory.contacts {
		for _, k := range page {
			for _, w := range k.Report.Withdrawals {
				if !seen[w.ID] {
					seen[w.ID], all = true, append(all, w)
				}
			}
		}
	}
	return all
}
