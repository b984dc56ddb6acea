package agent

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/oci/manifest"
	"skerry.dev/skerry/appliance/registry/deletion"
	"skerry.dev/skerry/appliance/sites"
	"skerry.dev/skerry/meta"
)

// imageUsage is what pods and pins use, as of one pass.
type imageUsage struct {
	pods    meta.InUse // nil without a Kubernetes cluster
	unknown error
	pinned  func() (meta.InUse, error) // [Config.Pinned], called at most once
}

func (p *reconcilePass) usage(ctx context.Context) *imageUsage {
	if p.used == nil {
		p.used = &imageUsage{pinned: sync.OnceValues(p.Pinned)}
		p.used.pods, p.used.unknown = p.InUse(ctx)
	}
	return p.used
}

// inUse returns why tags of an image must stay for pods, or "". With whole, a use of the image itself counts, too.
func (p *reconcilePass) inUse(ctx context.Context, ref sites.Ref, tags []meta.Tag, whole bool) string {
	const used = "pods use it"
	u := p.usage(ctx)
	if u.unknown != nil {
		return "it is not known which images the pods use"
	}
	if u.pods == nil {
		return ""
	}
	if deletion.Names(u.pods, ref.Repository, tags) {
		return used
	}
	if !whole {
		return ""
	}

	digests := []digest.Digest{ref.Digest}
	m, err := p.Meta.Manifest(ref.Repository, ref.Digest)
	if err != nil && !meta.Absent(err) {
		return "its manifest cannot be read"
	}
	if err == nil {
		digests = append(digests, manifest.Stored(m.Payload).References().Manifests...)
	}
	if deletion.Names(u.pods, ref.Repository, nil, digests...) {
		return used
	}
	return ""
}

// reportKept reports an image that stays.
func (p *reconcilePass) reportKept(image fmt.Stringer, why string) {
	p.report.Notes = append(p.report.Notes, image.String()+" stays: "+why)
}

// withdraw removes the withdrawn images. It waits for no window, no paused rollout and no hold.
func (p *reconcilePass) withdraw(ctx context.Context) (errs error) {
	for n := range p.l.Withdrawals {
		w := &p.l.Withdrawals[n]
		if w.Done {
			continue
		}
		stays, err := p.removeWithTags(ctx, sites.Ref{Repository: w.Repository, Digest: w.Digest})
		switch {
		case err != nil:
			errs = errors.Join(errs, fmt.Errorf("withdraw %s: %w", w, err))
		case stays != "" && w.Tag != "":
			p.reportKept(sites.Image{Repository: w.Repository, Tag: w.Tag}, "it is withdrawn, but "+stays)
		case stays != "":
			p.reportKept(w, "it is withdrawn, but "+stays)
		case !p.frozen:
			w.Done, p.dirty = true, true
		}
	}
	return errs
}

// removeWithTags removes the tags that rollouts have given to an image, and then the image. It returns why the image
// stays, or "".
func (p *reconcilePass) removeWithTags(ctx context.Context, ref sites.Ref) (stays string, err error) {
	if _, _, err := p.Meta.StatManifest(ref.Repository, ref.Digest); meta.Absent(err) {
		return "", nil
	}
	tags, err := p.Meta.TagsOn(ref.Repository, ref.Digest)
	if err != nil {
		return "", err
	}
	if why := p.inUse(ctx, ref, tags, true); why != "" {
		return why, nil
	}
	var drops []meta.TagMove
	for _, t := range tags {
		if p.ownsTag(sites.Image{Repository: ref.Repository, Tag: t, Digest: ref.Digest}) {
			drops = append(drops, meta.TagMove{Repo: ref.Repository, Tag: t, Was: ref.Digest})
		}
	}
	if len(drops) > 0 && p.frozen {
		return notRemoved, nil
	}
	if err := p.dropWithdrawn(ctx, drops); err != nil {
		return "", err
	}
	return p.remove(ctx, ref)
}

// dropWithdrawn deletes the tags of a withdrawn image. If some are protected, it deletes the others and fails.
func (p *reconcilePass) dropWithdrawn(ctx context.Context, drops []meta.TagMove) error {
	var allowed []meta.TagMove
	var denied error
	for _, drop := range drops {
		if err := p.protection(drop.Repo, drop.Tag); err != nil {
			denied = fmt.Errorf("%w; run skerry tag unprotect at the site", err)
		} else {
			allowed = append(allowed, drop)
		}
	}
	if len(allowed) == 0 {
		return denied
	}
	return errors.Join(denied, p.Meta.MoveTags(ctx, allowed, sites.Actor))
}

// notRemoved is why an image stays in a pass that changes nothing.
const notRemoved = "the site has not removed it yet"

// ownsTag reports whether a tag names this image, and a rollout has changed the tag last.
func (p *reconcilePass) ownsTag(i sites.Image) bool {
	now, err := p.Meta.ResolveTag(i.Repository, i.Tag)
	return err == nil && now.Digest == i.Digest && sites.ByRollout(now.Actor)
}

// ownImage is why an image stays that was at the site before a rollout named it.
const ownImage = "no rollout has brought it"

// remove deletes an image without tags, with its parts and signatures. It returns why the image stays, or "".
func (p *reconcilePass) remove(ctx context.Context, ref sites.Ref) (stays string, err error) {
	m, _, err := p.Meta.StatManifest(ref.Repository, ref.Digest)
	if meta.Absent(err) {
		return "", nil
	}
	tags, failed := p.Meta.TagsOn(ref.Repository, ref.Digest)
	switch {
	case err != nil || failed != nil:
		return "", errors.Join(err, failed)
	case !sites.ByRollout(m.Actor):
		return ownImage, nil
	case len(tags) > 0:
		return "the tag " + string(tags[0]) + " names it", nil
	}
	if why := p.inUse(ctx, ref, nil, true); why != "" {
		return why, nil
	}
	held, err := p.Meta.Relatives(ref.Repository, ref.Digest)
	rules, failed := p.Meta.TagRules()
	if err = errors.Join(err, failed); err != nil {
		return "", err
	}
	plan := deletion.NewPlan(ref.Repository, held, rules, p.named.Or(p.usage(ctx).pods))
	plan.Decide(deletion.Choice{Manifest: func(d digest.Digest) (bool, bool) { return d == ref.Digest, true }})
	switch {
	case !slices.Contains(plan.Gone(), ref.Digest):
		return "another image needs it", nil
	case p.frozen:
		return notRemoved, nil
	case !p.scanned:
		p.askApproval(ctx)
		return p.remove(ctx, ref)
	case p.suspended != nil:
		return p.suspended.Error(), nil
	}
	run := deletion.Run{Meta: p.Meta, Actor: sites.Actor, Done: func(r deletion.Result) {
		if r.Digest == ref.Digest && !r.Gone {
			stays = "it was changed during the removal"
		}
	}}
	if err := run.Do(ctx, plan); err != nil {
		return "", err
	}
	p.Log.InfoContext(ctx, "image of a rollout removed", "repo", ref.Repository, "digest", ref.Digest)
	return stays, nil
}

// askApproval sets p.suspended, once for each pass (I14). The caller must then decide again, because the scan may take
// minutes.
func (p *reconcilePass) askApproval(ctx context.Context) {
	if !p.scanned {
		p.scanned, p.used = true, nil
		p.suspended = p.Meta.ApproveDeletion(ctx)
	}
}

// hasStaleTag reports whether a leftover still has a tag that no revision names.
func (p *reconcilePass) hasStaleTag(i sites.Image) bool {
	return p.deciders[i.Name()] == nil && !p.spared[i.Name()] && p.ownsTag(i)
}

// tagInUse returns why the tag of a leftover must stay for pods, or "".
func (p *reconcilePass) tagInUse(ctx context.Context, i sites.Image) string {
	return p.inUse(ctx, i.Ref(), []meta.Tag{i.Tag}, !p.named.Manifest(i.Repository, i.Digest))
}

// stillNeeded returns why a leftover must stay although its rollout has moved on, or "".
func (p *reconcilePass) stillNeeded(ctx context.Context, j *rolloutJob, i sites.Image) string {
	if slices.Contains(j.repos.Bare, i.Repository) {
		return "all images that should replace it are withdrawn"
	}
	if p.deniesAllOf(j, i.Repository) {
		return "the site denies all images that should replace it"
	}
	if p.Pinned == nil {
		return ""
	}
	switch pinned, err := p.usage(ctx).pinned(); {
	case err != nil:
		return "the rollouts of this registry cannot be read"
	case pinned != nil && pinned.Manifest(i.Repository, i.Digest):
		return "a pinned rollout of this registry has it"
	}
	return ""
}

// tagDeletions returns the deletions of the mutable tags that only earlier revisions of a rollout named.
func (p *reconcilePass) tagDeletions(ctx context.Context, j *rolloutJob) (all []meta.TagMove) {
	for _, i := range j.Leftovers {
		if p.withdrawn[i.Ref()] || p.protection(i.Repository, i.Tag) != nil {
			continue
		}
		if p.hasStaleTag(i) && p.stillNeeded(ctx, j, i) == "" && p.tagInUse(ctx, i) == "" {
			all = append(all, meta.TagMove{Repo: i.Repository, Tag: i.Tag, Was: i.Digest})
		}
	}
	return all
}

// moveAndDrop moves tags, and deletes those of drops if that is approved. It reports whether it has succeeded.
func (p *reconcilePass) moveAndDrop(ctx context.Context, j *rolloutJob, moves, drops []meta.TagMove) bool {
	if len(drops) > 0 {
		p.askApproval(ctx)
		if p.suspended == nil {
			moves = append(moves, p.tagDeletions(ctx, j)...)
		}
	}
	return len(moves) == 0 || p.move(ctx, j, moves)
}

// removeLeftovers removes the images that only earlier revisions of a rollout named. Their tags must have moved or
// gone.
func (p *reconcilePass) removeLeftovers(ctx context.Context, j *rolloutJob) (errs error) {
	if p.l.Desired.Hold || j.Paused {
		return nil
	}
	before := len(j.Leftovers)
	j.Leftovers = slices.DeleteFunc(j.Leftovers, func(i sites.Image) bool {
		done, err := p.tidyOne(ctx, j, i)
		errs = errors.Join(errs, err)
		return done && err == nil
	})
	p.dirty = p.dirty || len(j.Leftovers) < before
	return errs
}

// tidyOne removes a leftover. done is false if a later pass must look at it again.
func (p *reconcilePass) tidyOne(ctx context.Context, j *rolloutJob, i sites.Image) (done bool, err error) {
	switch why := p.stillNeeded(ctx, j, i); {
	case p.withdrawn[i.Ref()]:
		return true, nil
	case why != "":
		p.reportKept(i, why)
		return false, nil
	case p.hasStaleTag(i) && p.protection(i.Repository, i.Tag) != nil:
		p.immutable = append(p.immutable, i)
		return len(p.immutable) > immutableMax, nil
	case p.hasStaleTag(i) && p.suspended != nil:
		p.reportKept(i, p.suspended.Error())
		return false, nil
	case p.hasStaleTag(i):
		p.reportKept(i, p.tagInUse(ctx, i))
		return false, nil
	case p.ownsTag(i): // the next image of the tag is withdrawn, or another rollout has not moved the tag yet
		return false, nil
	case p.named.Manifest(i.Repository, i.Digest), p.hasProtectedTag(i.Ref()): // that tag is a leftover of its own
		return true, nil
	}
	stays, err := p.remove(ctx, i.Ref())
	if stays == "" || stays == ownImage {
		return true, err
	}
	if stays != notRemoved {
		p.reportKept(sites.Image{Repository: i.Repository, Tag: i.Tag + meta.Tag("@"+i.Digest)}, stays)
	}
	return false, err
}
