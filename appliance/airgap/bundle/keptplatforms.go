package bundle

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/admission"
	"skerry.dev/skerry/appliance/oci/manifest"
)

// Vendors such as K3s ship one archive for each architecture, with the same tags. If the second archive moved each tag,
// containerd would pull an image that its machine cannot run. So a load leaves such a tag alone (ADR 273).

// guardsPlatforms reports whether an image for one platform must not take others from a tag. A source with a date is a
// bundle or an archive of oc-mirror, whose platforms a user has selected.
func (j *loadJob) guardsPlatforms(tag string) bool {
	return j.KeepPlatforms && j.from.Made().IsZero() && !isAttached(tag)
}

// keepsPlatforms reports whether a tag must stay at its image, and adds the reason to the result. The registry must
// have the blobs and the children of the new image. unread is the error that has hidden the old image, or nil.
func (p *loadStep) keepsPlatforms(ctx context.Context, m tagMove, unread error) bool {
	if !p.guardsPlatforms(m.tag) {
		return false
	}
	if m.was == "" {
		if unread == nil || p.To.unreadable(unread) { // an account that can only push sees no tag
			return false
		}
		if exists, known := p.To.tagExists(ctx, m.repository, m.tag, unread); known && !exists {
			return false
		}
	}

	r := p.platformReader(m.repository)
	r.document = func(d digest.Digest) ([]byte, error) { // a source with one stream cannot be read concurrently
		if d == m.now && p.payload != nil {
			return p.payload, nil
		}
		return nil, fs.ErrNotExist
	}
	return r.keeps(ctx, m, unread, &p.result)
}

// keeps decides for both a load and a comparison. If the platforms are unknown, the tag stays (I15).
func (r platformReader) keeps(ctx context.Context, m tagMove, unread error, report *LoadReport) bool {
	limit := comparisonMax
	if r.job.comparesSlowly.Load() {
		limit /= 10 // the registry may recover, and the other tags must not stay because of one pause
	}
	ctx, cancel := context.WithTimeoutCause(ctx, limit, errComparisonSlow)
	defer cancel()

	loss, err := r.lossToOne(ctx, m, unread)
	if ctx.Err() != nil {
		r.job.comparesSlowly.Store(true)
	}

	refusal := Refusal{Name: m.repository + ":" + m.tag}
	switch {
	case err != nil:
		refusal.Why = fmt.Sprintf("cannot compare its platforms with those of the previous image: %v; try again, or "+
			"add --drop-platforms", cmp.Or(context.Cause(ctx), err))
	case loss.lost == "":
		return false
	case r.contains(ctx, m.was, m.now):
		report.Notes = append(report.Notes, refusal.Name+" is unchanged, because it has this image and other platforms")
		return true
	default:
		refusal.Why = fmt.Sprintf("machines with %s would lose the tag, because the new image is only for %s; to keep "+
			"all platforms, run skerry bundle create with a list of the images; to move the tag, add --drop-platforms",
			loss.lost, loss.left)
	}
	if !slices.Contains(report.Untagged, refusal) { // a step repeats after a race
		report.Untagged = append(report.Untagged, refusal)
	}
	return true
}

// lossToOne returns the loss by a move to an image with one platform. Other moves count as no loss, because otherwise a
// tag would freeze when its vendor drops a platform.
func (r platformReader) lossToOne(ctx context.Context, m tagMove, unread error) (platformLoss, error) {
	after, err := r.presentImages(ctx, m.now)
	switch {
	case errors.Is(err, fs.ErrNotExist) && !r.loaded(m.now): // the load reports the image as lacking
		return platformLoss{}, nil
	case err != nil || len(after) != 1:
		return platformLoss{}, err
	case unread != nil:
		return platformLoss{}, unread
	}

	before, err := r.images(ctx, m.was)
	if r.servesNoMachine(err) {
		return platformLoss{}, nil
	}
	if err != nil {
		return platformLoss{}, err
	}
	return r.difference(ctx, before, after)
}

// servesNoMachine reports whether an image is unreadable because it is incomplete or blocked. Its replacement must not
// need a flag. An image that waits for its scan may still pass, and a foreign registry may deny only this account.
func (r platformReader) servesNoMachine(err error) bool {
	if refused, is := errors.AsType[*RefusedError](err); is {
		state := admission.State(refused.head.Get(admission.Header)) // a foreign registry may be another Skerry
		if r.to.foreign == nil || state != "" {
			return isDenial(err) && state != admission.Waiting
		}
	}
	return errors.Is(err, fs.ErrNotExist) || r.to.blocked(err)
}

// contains reports whether an index has the only image of another manifest. It compares their configurations, because
// docker save changes the manifest.
func (r platformReader) contains(ctx context.Context, index, other digest.Digest) bool {
	configs := func(of digest.Digest) (all []digest.Digest) {
		images, _ := r.presentImages(ctx, of) // an unreadable image matches none
		for _, i := range images {
			text, _ := r.opener(ctx).read("manifests", i.Digest)
			if m := manifest.Stored(text); m.Config != nil {
				all = append(all, m.Config.Digest)
			}
		}
		return all
	}
	one := configs(other)
	return len(one) == 1 && slices.Contains(configs(index), one[0])
}
