package agent

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/admission"
	"skerry.dev/skerry/appliance/oci/graph"
	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/appliance/sites"
	"skerry.dev/skerry/appliance/trust"
	"skerry.dev/skerry/meta"
)

// supersededMax limits the replaced attachments among the leftovers of a rollout, because the ledger is one record.
// The pruner removes the others.
const supersededMax = 1000

// unlistedNote is the warning of a site whose stored state names no list.
const unlistedNote = "the centre has sent no list of attachments, so signatures may be missing; upgrade the centre"

// claimTags lets a rollout decide the tags of an image and of its attachments, unless an earlier rollout does.
func (p *reconcilePass) claimTags(j *rolloutJob, i sites.Image) {
	if p.deciders[i.Name()] == nil {
		p.deciders[i.Name()] = j
	}
	for _, a := range i.TaggedAttachments() {
		if p.deciders[a.Name()] == nil {
			p.deciders[a.Name()] = j
			p.attached[a.Name()] = a.Digest
		}
	}
}

// required returns an image without the attachments that the site must not take: withdrawn and blocked ones, and those
// whose tag a user at the site or an earlier rollout gives to another manifest.
func (p *reconcilePass) required(j *rolloutJob, i sites.Image) (sites.Image, error) {
	if i.Attached.Empty() {
		return i, nil
	}
	kept := *i.Attached
	kept.Manifests = nil
	for _, a := range i.Attached.Manifests {
		one := sites.Image{Repository: i.Repository, Tag: a.Tag, Digest: a.Digest}
		replaced := a.Tag != "" && p.attached[one.Name()] != a.Digest
		if p.withdrawn[one.Ref()] || replaced || admission.Denied(p.admission.CheckBlock(a.Digest)) {
			continue
		}
		if a.Tag != "" {
			now, err := p.Meta.ResolveTag(i.Repository, a.Tag)
			if err != nil && !meta.Absent(err) {
				return i, err
			}
			if err == nil && now.Digest != a.Digest && !sites.ByRollout(now.Actor) {
				j.notes = append(j.notes, localTag(one, now.Actor))
				continue
			}
		}
		kept.Manifests = append(kept.Manifests, a)
	}
	i.Attached = &kept
	return i, nil
}

// attach sets the attachment tags of a complete image, and reports whether all are set. They wait for no window,
// because they change nothing that runs.
func (p *reconcilePass) attach(ctx context.Context, j *rolloutJob, repo meta.RepoName, nodes []graph.Node) bool {
	var moves []meta.TagMove
	for _, n := range nodes {
		for _, tag := range n.Tags {
			a := sites.Image{Repository: repo, Tag: meta.Tag(tag), Digest: n.Digest}
			move, ok := p.moveFor(ctx, j, a, !trust.Attached(tag, n.Payload))
			if !ok {
				return false
			}
			moves = append(moves, move...)
		}
	}
	return len(moves) == 0 || !p.stopped(j) && p.move(ctx, j, moves)
}

// reportGaps names the parts of an image that the centre cannot deliver. A centre often has only some platforms on
// purpose, so a missing one is a failure only if the site asks for it by name.
func (p *reconcilePass) reportGaps(j *rolloutJob, i sites.Image, s sites.Survey) {
	if i.Attached != nil && i.Attached.Truncated != "" {
		j.fail("%s is incomplete: %s; delete some of its attachments at the centre", i, i.Attached.Truncated)
	}
	for _, gap := range s.Gaps {
		switch text := gap.Describe(i.String()); {
		case errors.Is(gap.Err, plain.ErrLimit):
			j.fail("%s", text)
		case !gap.Attached && gap.Platform != nil && len(p.l.Desired.Spec.Platforms) > 0:
			j.fail("%s; push it there, or change spec.platforms of the site", text)
		default:
			j.notes = append(j.notes, text)
		}
	}
	j.notes = append(j.notes, s.Notes(i.String())...)
}

// summary returns the first note of a rollout, and counts the others.
func (j *rolloutJob) summary() []string {
	if len(j.notes) <= 1 {
		return j.notes
	}
	return []string{fmt.Sprintf("%s (and %d more in the rollout %s)", j.notes[0], len(j.notes)-1, j.Name)}
}

// superseded returns the attachments whose tags name other manifests in next, as after cosign has added a signature.
func (j *rolloutJob) superseded(next []sites.Image) (all []sites.Image) {
	now := map[sites.Name]digest.Digest{}
	for _, i := range next {
		for _, a := range i.TaggedAttachments() {
			now[a.Name()] = a.Digest
		}
	}
	for _, i := range j.images {
		all = append(all, slices.DeleteFunc(i.TaggedAttachments(), func(a sites.Image) bool {
			return now[a.Name()] == "" || now[a.Name()] == a.Digest
		})...)
	}
	return all[:min(len(all), max(supersededMax-len(j.Leftovers), 0))]
}
