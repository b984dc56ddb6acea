package blocks

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/admission"
	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/api/outcome"
	"skerry.dev/skerry/appliance/objects"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

// Unblock implements [api.BlocksOperator].
func (o Operator) Unblock(ctx context.Context, q api.UnblockRequest, actor string) (api.Unblocked, error) {
	result, err := o.unblock(ctx, q, actor)
	if err != nil {
		return result, err
	}
	if err := o.warnOfWithdrawals(ctx, result.Unblocked); err != nil {
		outcome.Warn(ctx, "it is unknown whether the image is withdrawn from sites; run skerry rollout list: "+err.Error())
	}
	return result, nil
}

// warnOfWithdrawals names the withdrawn images that have an unblocked digest, also as a platform (I16).
func (o Operator) warnOfWithdrawals(ctx context.Context, unblocked []digest.Digest) error {
	ctx, cancel := context.WithTimeout(ctx, useTimeout)
	defer cancel()
	all, err := o.Rollouts(ctx, "")
	if err != nil {
		return err
	}
	isUnblocked := func(p api.BlockedPlatform) bool { return slices.Contains(unblocked, p.Digest) }
	for _, w := range all.Withdrawals {
		platforms, _, err := objects.PlatformsToBlock(o.Meta.DB, w.Digest)
		if err != nil {
			return err
		}
		if slices.Contains(unblocked, w.Digest) || slices.ContainsFunc(platforms, isUnblocked) {
			outcome.Warn(ctx, fmt.Sprintf("the image is still withdrawn from sites; to send it again, "+
				"run skerry rollout withdraw --lift %s@%s", w.Repository, w.Digest))
		}
	}
	return nil
}

func (o Operator) unblock(ctx context.Context, q api.UnblockRequest, actor string) (result api.Unblocked, err error) {
	name, err := o.begin(ctx, q.Image)
	if err != nil {
		return result, err
	}
	all, err := o.storedBlocks()
	if err != nil {
		return result, err
	}
	if name.digest, err = o.resolveBlocked(name, all); err != nil {
		return result, err
	}
	outcome.Of(ctx).Object = name.withDigest()
	result.Digest = name.digest
	own := slices.IndexFunc(all, func(b resource.BlockObject) bool { return b.Spec.Digest == name.digest })
	if own < 0 {
		if err := o.removePlatform(ctx, all, name.digest, actor); err != nil {
			return result, err
		}
		if all, err = o.storedBlocks(); err != nil {
			return result, err
		}
		return result, o.addRemaining(&result, []digest.Digest{name.digest}, all)
	}
	block := all[own]
	others := slices.Delete(all, own, own+1)
	if err := o.addRemaining(&result, block.Spec.Denied(), others); err != nil {
		return result, err
	}
	return result, o.Objects.DeleteObject(ctx, api.ObjectName{Kind: resource.BlockKind, Name: block.Name}, actor)
}

// addRemaining adds to the result which of the digests the remaining blocks deny.
func (o Operator) addRemaining(result *api.Unblocked, digests []digest.Digest, remaining []resource.BlockObject) error {
	for _, d := range digests {
		denials, err := o.denialsOf(d, remaining)
		if err != nil {
			return err
		}
		if len(denials) == 0 {
			result.Unblocked = append(result.Unblocked, d)
		}
		result.StillBlocked = append(result.StillBlocked, denials...)
	}
	return nil
}

func (o Operator) storedBlocks() ([]resource.BlockObject, error) {
	stored, err := o.Meta.Resources(resource.BlockKind)
	if err != nil {
		return nil, err
	}
	all := make([]resource.BlockObject, len(stored))
	for i := range stored {
		if all[i], err = readBlock(stored[i]); err != nil {
			return nil, err
		}
	}
	return all, nil
}

// resolveBlocked returns the blocked digest that a name means. A tag means its present image, and each image that was
// blocked under this name. If several of them are blocked, the user must choose.
func (o Operator) resolveBlocked(name imageName, all []resource.BlockObject) (digest.Digest, error) {
	present := name
	byTag := name.digest == ""
	if byTag {
		tag, err := o.Meta.ResolveTag(name.repo, name.tag)
		if err != nil && !meta.Absent(err) {
			return "", err
		}
		present.digest = tag.Digest
	}
	var matches []digest.Digest
	for _, b := range all {
		if byTag && b.Spec.Image == name.String() {
			matches = append(matches, b.Spec.Digest)
		}
		for _, d := range b.Spec.Denied() {
			if present.begins(d) {
				matches = append(matches, d)
			}
		}
	}
	if len(matches) == 0 {
		return "", o.notBlockedError(present, all)
	}
	return name.only(matches)
}

// notBlockedError returns the error for an image that no block has. Another block may still deny its platforms.
func (o Operator) notBlockedError(name imageName, all []resource.BlockObject) error {
	var platforms []api.BlockedPlatform
	if name.digest.Validate() == nil {
		if denials, _ := o.denialsOf(name.digest, all); len(denials) > 0 { // only for a better error
			return fmt.Errorf("%w: %s has no block of its own, but its image ID is blocked; to allow all copies, "+
				"run skerry unblock %s", meta.ErrNotFound, name, denials[0].Original)
		}
		platforms, _, _ = objects.PlatformsToBlock(o.Meta.DB, name.digest) // only for a better error
	}
	for _, p := range platforms {
		if denials, _ := o.denialsOf(p.Digest, all); len(denials) > 0 {
			return fmt.Errorf("%w: %s has no block of its own, but a platform is blocked; to allow that platform in all "+
				"images, run skerry unblock %s", meta.ErrNotFound, name, cmp.Or(denials[0].Original, p.Digest))
		}
	}
	return fmt.Errorf("%w: %s is not blocked; skerry get blocks lists the blocked images", meta.ErrNotFound, name)
}

// denialsOf returns the blocks that deny a manifest or an image ID.
func (o Operator) denialsOf(d digest.Digest, all []resource.BlockObject) (denials []api.StillBlocked, err error) {
	id, err := admission.StoredImageID(o.Meta.DB, d)
	for _, b := range all {
		denial, denied := api.StillBlocked{Digest: d, Block: b.Spec.Digest, Image: b.Spec.Image}, b.Spec.Denied()
		sameID := slices.IndexFunc(denied, func(other digest.Digest) bool { return b.Spec.ImageIDs[other] == cmp.Or(id, d) })
		if slices.Contains(denied, d) {
			denials = append(denials, denial)
		} else if sameID >= 0 {
			denial.Original = denied[sameID]
			denials = append(denials, denial)
		}
	}
	return denials, err
}

// removePlatform removes a platform from all blocks. After an error it stays denied, and the command can be repeated.
func (o Operator) removePlatform(ctx context.Context, all []resource.BlockObject, d digest.Digest, actor string) error {
	const dryRun = false
	for _, b := range all {
		if !slices.Contains(b.Spec.Platforms, d) {
			continue
		}
		b.Spec.Platforms = slices.DeleteFunc(b.Spec.Platforms, func(p digest.Digest) bool { return p == d })
		delete(b.Spec.ImageIDs, d)
		if _, err := o.apply(ctx, b, dryRun, actor); err != nil {
			return err
		}
	}
	return nil
}
