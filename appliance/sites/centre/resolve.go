package centre

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/api"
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

// A stall is why a rollout keeps its present revision.
type stall struct{ state, problem string }

// Error implements error.
func (s stall) Error() string { return s.problem }

func degraded(format string, args ...any) error {
	return stall{api.StateDegraded, fmt.Sprintf(format, args...)}
}

// resolveAll gives each rollout a new revision if its images have changed.
func (c *Centre) resolveAll(ctx context.Context) error {
	c.changing.Lock()
	defer c.changing.Unlock()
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

// sweep deletes the histories of deleted rollouts, and the revisions and lists that no history has.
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
	}
	if err := historyKind.Sweep(ctx, c.Meta, func(_, name string) bool { return v.rollout(name) != nil }); err != nil {
		return err
	}
	return errors.Join(c.revisions.Sweep(ctx, keep), c.revisions.Lists.Keep(ctx, lists))
}

// resolve updates the history of a rollout. The guards do not stop the revision accepted. The caller must hold
// c.changing.
func (c *Centre) resolve(ctx context.Context, r *rollout, accepted digest.Digest) error {
	h := history{UID: r.history.UID, Revisions: r.history.Revisions, Lists: r.history.Lists}
	var err error
	if !r.Spec.Paused {
		err = c.advance(ctx, r, &h, accepted)
	}
	if failed := c.relist(ctx, &h); failed != nil { // a revision must not go out with the list of another one
		h.Revisions, err = r.history.Revisions, failed
	}
	why, stalled := errors.AsType[stall](err)
	if err != nil && !stalled {
		return err
	}
	if h.present() == r.history.present() && why.state != api.StateDegraded {
		v, err := c.view()
		if err != nil {
			return err
		}
		why = cmp.Or(c.deleted(v, r), why)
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

// deleted returns a stall if sites need an image of the present revision that is not here any more.
func (c *Centre) deleted(v *view, r *rollout) stall {
	for _, i := range v.needed(r) {
		if _, _, err := c.Meta.StatManifest(i.Repository, i.Digest); meta.Absent(err) {
			return stall{api.StateDegraded, fmt.Sprintf("%s was deleted here, so sites cannot fetch it; "+
				"run skerry undelete %[1]s, or skerry rollout resume %s to continue without it", i, r.Name)}
		}
	}
	return stall{}
}

// advance adds a revision to h if the images of the rollout have changed. It returns a stall if it must not.
func (c *Centre) advance(ctx context.Context, r *rollout, h *history, accepted digest.Digest) error {
	images, err := c.images(r)
	if err != nil {
		return err
	}
	doc, err := json.Marshal(sites.Revision{Images: images})
	d := digest.FromBytes(doc)
	if err != nil || d == h.present() {
		return err
	}
	if loss := describeLargeRemoval(r.images, images); loss != "" && d != accepted {
		h.Pending = d
		return stall{api.StateWaiting, loss + "; if that is right, run skerry rollout resume " + r.Name}
	}
	if err := c.revisions.Put(ctx, doc); errors.Is(err, meta.ErrName) {
		return degraded("the list of its %d images is too large; split the rollout", len(images))
	} else if err != nil {
		return err
	}
	h.Revisions = promote(h.Revisions, d)
	return nil
}

// promote returns the newest digests of a history, with d as the first.
func promote(all []digest.Digest, d digest.Digest) []digest.Digest {
	earlier := slices.DeleteFunc(slices.Clone(all), func(e digest.Digest) bool { return e == d })
	return append([]digest.Digest{d}, earlier[:min(len(earlier), revisionsKept-1)]...)
}

// describeLargeRemoval describes a change that removes so much from the sites that it may be a typo. It returns "" for
// other changes.
func describeLargeRemoval(before, after []sites.Image) string {
	repos := map[meta.RepoName]bool{}
	for _, i := range after {
		repos[i.Repository] = true
	}
	for _, i := range before {
		if !repos[i.Repository] {
			return fmt.Sprintf("the change removes all images of %s from the sites", i.Repository)
		}
	}
	if 2*len(after) < len(before) {
		return fmt.Sprintf("the change leaves the sites only %d of %d images", len(after), len(before))
	}
	return ""
}

// images returns the images that the entries of a rollout select now.
func (c *Centre) images(r *rollout) (all []sites.Image, err error) {
	names := map[sites.Name]bool{}
	for n, entry := range r.Spec.Images {
		repo := meta.RepoName(entry.Repository)
		tags, err := c.tags(repo, r.Fits[n], entry.Newest)
		if err != nil {
			return nil, err
		}
		if len(tags) == 0 {
			return nil, degraded("spec.images[%d] matches no tag of %s; push one, or run skerry edit rollout %s",
				n, repo, r.Name)
		}
		for _, tag := range tags {
			names[sites.Name{Repository: repo, Tag: meta.Tag(tag)}] = true
		}
	}
	if len(names) > resource.RolloutImagesMax {
		return nil, degraded("spec.images selects %d images: expected at most %d; set newest, or split the rollout",
			len(names), resource.RolloutImagesMax)
	}
	known := make(map[sites.Ref]sites.Image, len(r.images))
	for _, i := range r.images {
		known[i.Ref()] = i
	}
	for _, name := range slices.SortedFunc(maps.Keys(names), func(a, b sites.Name) int {
		return cmp.Or(cmp.Compare(a.Repository, b.Repository), cmp.Compare(a.Tag, b.Tag))
	}) {
		i, err := c.image(name, known)
		if err != nil {
			return nil, err
		}
		all = append(all, i)
	}
	return all, nil
}

// tags returns the tags of a repository that fit, or the newest of them. Signatures are left out, because they come
// with their images.
func (c *Centre) tags(repo meta.RepoName, fits func(string) bool, newest int) (tags []string, err error) {
	var all []meta.ImageUse
	err = c.Meta.EachTag(repo, "", meta.Wanted{}, func(u meta.ImageUse) bool {
		if u.Tag.AttachedTo() == "" && fits(string(u.Tag)) {
			all = append(all, u)
		}
		return true
	})
	if err != nil && !meta.Absent(err) {
		return nil, err
	}
	slices.SortFunc(all, func(a, b meta.ImageUse) int {
		return cmp.Or(b.Pushed.Compare(a.Pushed), cmp.Compare(b.Tag, a.Tag))
	})
	for _, u := range all {
		tags = append(tags, string(u.Tag))
	}
	if newest == 0 || len(tags) <= newest {
		return tags, nil
	}
	if versions := resource.ByVersion(tags); len(versions) == len(tags) {
		tags = versions
	}
	return tags[:newest], nil
}

// image describes the image of a tag. known has the images of the present revision, which were surveyed before.
func (c *Centre) image(name sites.Name, known map[sites.Ref]sites.Image) (i sites.Image, err error) {
	tag, err := c.Meta.ResolveTag(name.Repository, name.Tag)
	if err != nil {
		return i, err // the tag was deleted just now, so another look follows
	}
	i = sites.Image{Repository: name.Repository, Tag: name.Tag, Digest: tag.Digest}
	if i.Extras, err = c.extras(i.Ref()); err != nil {
		return i, err
	}
	if before, is := known[i.Ref()]; is && len(before.Without) == 0 && slices.Equal(before.Extras, i.Extras) {
		before.Tag = i.Tag
		return before, nil
	}
	usable, err := measure(c.Meta.DB, &i)
	if err == nil && !usable {
		err = stall{api.StateWaiting, fmt.Sprintf("%s is not completely here; push it again, or run skerry import", i)}
	}
	return i, err
}

// extras returns the manifests under cosign's tags for an image, and its first referrers, as release 1.1.0 does.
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
	return all, err
}
