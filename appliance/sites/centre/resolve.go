package centre

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"slices"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/api/problem"
	"skerry.dev/skerry/appliance/sites"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

const (
	// revisionsKept is how many revisions and lists of a rollout are stored. Sites may still work on an earlier one.
	revisionsKept = 10
	// referrersMax limits the referrers of an image that a revision lists.
	referrersMax = 16
)

// A resolver remembers the last look at the rollouts.
type resolver struct {
	index uint64 // of the log
	swept bool   // no record is left of a deleted rollout, and no revision that is too old
	seen  int    // the number of rollouts
}

// A stalledError is why a rollout keeps its present revision.
type stalledError struct{ state, problem string }

// Error implements error.
func (s stalledError) Error() string { return s.problem }

func degraded(format string, args ...any) error {
	return stalledError{api.StateDegraded, fmt.Sprintf(format, args...)}
}

// resolveAll gives each rollout a new revision if its images have changed.
func (c *Centre) resolveAll(ctx context.Context) error {
	c.changing.Lock()
	defer c.changing.Unlock()
	return c.resolveAllLocked(ctx)
}

func (c *Centre) resolveAllLocked(ctx context.Context) error {
	index, _ := c.Meta.Position()
	if index == c.resolver.index {
		return nil
	}
	v, err := c.view()
	if err != nil {
		return err
	}
	for _, r := range v.rollouts {
		if failed := c.resolve(ctx, r, ""); failed != nil {
			err = errors.Join(err, fmt.Errorf("rollout %s: %w", r.Name, failed))
		}
	}
	if err == nil && (!c.resolver.swept || c.resolver.seen != len(v.rollouts)) {
		err = c.sweep(ctx)
	}
	if err == nil {
		c.resolver = resolver{index, true, len(v.rollouts)}
	}
	return err
}

// sweep deletes the histories of deleted rollouts, and the revisions, lists and scopes that nothing names.
func (c *Centre) sweep(ctx context.Context) error {
	v, err := c.view()
	if err != nil {
		return err
	}
	keep := map[digest.Digest]bool{}
	var lists []digest.Digest
	for _, r := range v.rollouts {
		lists = append(lists, r.history.Lists...)
		for _, d := range r.history.Revisions {
			keep[d] = true
		}
		for _, e := range r.history.Entries {
			keep[e.Revision] = true
		}
		keep[r.Spec.Revision] = true
	}
	if err := historyKind.Sweep(ctx, c.Meta, func(_, name string) bool { return v.rollout(name) != nil }); err != nil {
		return err
	}
	return errors.Join(c.revisions.Sweep(ctx, keep), c.revisions.Lists.Keep(ctx, lists), c.sweepScopes(ctx))
}

// resolve updates the history of a rollout. The guards do not stop the revision accepted. The caller must hold
// c.changing.
func (c *Centre) resolve(ctx context.Context, r *rollout, accepted digest.Digest) error {
	h := r.history
	h.Pending, h.Warning = "", ""
	h.LeftOut, h.AwaitsPass = nil, false
	err := c.enterPin(r, &h)
	before := h
	if err == nil && !r.Spec.Paused {
		err = c.advance(ctx, r, &h, accepted)
	}
	if failed := c.relist(ctx, &h); failed != nil { // a revision must not go out with the list of another one
		h, err = before, failed
	}
	why, stalled := errors.AsType[stalledError](err)
	if err != nil && !stalled {
		return err
	}
	if h.present() == r.history.present() && why.state != api.StateDegraded {
		why = cmp.Or(c.unfetchable(r), why)
	}
	h.State, h.Problem = why.state, why.problem
	if reflect.DeepEqual(h, r.history) {
		return nil
	}
	if err := historyKind.PutCompressed(ctx, c.Meta, "", r.Name, h); err != nil {
		return err
	}
	c.resolver.swept = false
	if h.present() != r.history.present() {
		c.Log.InfoContext(ctx, "rollout has a new revision", "rollout", r.Name, "digest", h.present())
	}
	return nil
}

// unfetchable returns a stalledError if sites need an image of the present revision that is blocked or deleted.
func (c *Centre) unfetchable(r *rollout) stalledError {
	for _, i := range r.banned.without(r.images) {
		if c.isBlocked(i) {
			return stalledError{api.StateDegraded, fmt.Sprintf("%s is blocked, so sites cannot fetch it; "+
				"%s to continue without it", i, problem.ResumeRollout.For(r.Name))}
		}
		if _, _, err := c.Meta.StatManifest(i.Repository, i.Digest); meta.Absent(err) {
			return stalledError{api.StateDegraded, fmt.Sprintf("%s was deleted here, so sites cannot fetch it; "+
				"run skerry undelete %[1]s, or skerry rollout resume %s to continue without it", i, r.Name)}
		}
	}
	return stalledError{}
}

// advance updates h to the revision that the rollout selects. It returns a stalledError if the update must wait.
func (c *Centre) advance(ctx context.Context, r *rollout, h *rolloutHistory, accepted digest.Digest) error {
	s, err := c.selection(ctx, r)
	if err != nil {
		return err
	}
	h.noteLeftOut(s)
	if len(s.images) == 0 && s.bare && h.present() == "" {
		return stalledError{api.StateWaiting, h.LeftOut[0]}
	}
	images, err := c.describeAll(s.images, r.images)
	if err != nil {
		return err
	}
	doc, err := json.Marshal(sites.Revision{Images: images})
	if err != nil {
		return err
	}
	upgrade := r.describeUpgrade(s, images)
	d := digest.FromBytes(doc)
	removal, err := c.describeLostReleases(r, images)
	if err != nil {
		return err
	}
	if loss := cmp.Or(upgrade, removal, s.describeDisplaced()); loss != "" && d != accepted {
		h.Pending = d
		if upgrade != "" { // no user has caused this, so the status must show it
			h.Warning = upgrade + resumeAdvice(r.Name)
		}
		return stalledError{api.StateWaiting, loss + resumeAdvice(r.Name)}
	}
	if err := c.revisions.Put(ctx, doc); errors.Is(err, meta.ErrName) {
		return degraded("the list of its %d images is too large; split the rollout", len(images))
	} else if err != nil {
		return err
	}
	content := contentOf(images)
	if !r.pinned() {
		h.putFirst(entry{Revision: d, Content: content, Created: c.Now()}, r.content)
	}
	h.Warning = s.warning
	h.Note = s.describeCaches(r.Name)
	if !r.pinned() || h.present() == "" {
		h.ByBuildDate = true
	}
	h.setPresent(d, content, r.content)
	h.Unreplaced = nil
	for _, i := range images {
		if r.banned.has(i) {
			h.Unreplaced = append(h.Unreplaced, r.banned[i.Ref()])
		}
	}
	return nil
}

// resumeAdvice returns the text that follows a change which a guard has stopped.
func resumeAdvice(rollout string) string {
	return "; if that is right, " + problem.ResumeRollout.For(rollout).Text
}

// describeLargeRemoval describes a change that removes so much from the sites that it may be a typo. It returns "" for
// other changes.
func (r *rollout) describeLargeRemoval(present, next []sites.Image) string {
	before, after := r.banned.without(present), r.banned.without(next)
	repos := map[meta.RepoName]bool{}
	for _, i := range after {
		repos[i.Repository] = true
	}
	for _, i := range before {
		if !repos[i.Repository] {
			return fmt.Sprintf("the change removes all images of %s from the sites", i.Repository)
		}
	}
	if left, had := r.count(after), r.count(before); 2*left < had {
		return fmt.Sprintf("the change leaves the sites only %d of %d images", left, had)
	}
	return ""
}

// count returns the number of tags. In a rollout with an order, the tags of one image count once.
func (r *rollout) count(images []sites.Image) int {
	if !slices.ContainsFunc(r.Spec.Images, func(e resource.RolloutImages) bool { return e.Order != "" }) {
		return len(images)
	}
	distinct := map[sites.Ref]bool{}
	for _, i := range images {
		distinct[i.Ref()] = true
	}
	return len(distinct)
}

// describeAll returns the selected images with their present sizes and extras. earlier were described before.
func (c *Centre) describeAll(selected, earlier []sites.Image) (all []sites.Image, err error) {
	known := make(map[sites.Ref]sites.Image, len(earlier))
	for _, i := range earlier {
		known[i.Ref()] = i
	}
	all = make([]sites.Image, len(selected))
	for n, i := range selected {
		if all[n], err = c.describe(i, known); err != nil {
			return nil, err
		}
	}
	return all, nil
}

// describe is describeAll for one image. It returns a stalledError if sites cannot fetch an image that is not known.
func (c *Centre) describe(selected sites.Image, known map[sites.Ref]sites.Image) (i sites.Image, err error) {
	i = sites.Image{Repository: selected.Repository, Tag: selected.Tag, Digest: selected.Digest}
	if i.Extras, err = c.extras(i.Ref()); err != nil {
		return i, err
	}
	before, is := known[i.Ref()]
	unchanged := is && len(before.Without) == 0 && slices.Equal(before.Extras, i.Extras)
	latePlatformDenied := is && !unchanged && c.denies(i.Repository, i.Digest) // sites must not demand it
	if unchanged || latePlatformDenied {
		before.Tag, before.Extras = i.Tag, i.Extras
		return before, nil
	}
	usable, err := measure(c.Meta.DB, &i)
	if err == nil && !usable {
		why := fmt.Sprintf("%s is not completely here; push it again, %s", i, problem.ImportImage.For(""))
		err = stalledError{api.StateWaiting, why}
	}
	return i, err
}

// extras returns the manifests under cosign's tags for an image, and its first referrers. The result must not
// change, because it is part of the digests of stored revisions.
func (c *Centre) extras(of sites.Ref) (all []digest.Digest, err error) {
	for _, name := range meta.AttachedTags(of.Digest)[1:] { // without the fallback tag
		if _, err := meta.ParseTag(string(name)); err != nil {
			break // a long digest has no such tags
		}
		if tag, err := c.Meta.ResolveTag(of.Repository, name); err == nil {
			all = append(all, tag.Digest)
		} else if !meta.Absent(err) {
			return nil, err
		}
	}
	referrers, _, err := c.Meta.Referrers(of.Repository, of.Digest, "", "", referrersMax)
	for _, r := range referrers {
		all = append(all, r.Digest)
	}
	return slices.DeleteFunc(all, func(d digest.Digest) bool { return c.denies(of.Repository, d) }), err
}
