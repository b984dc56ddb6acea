package edit

import (
	"errors"
	"maps"
	"slices"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/registry/deletion"
	"skerry.dev/skerry/meta"
)

var errDeletedAgain = errors.New("it was changed and deleted again meanwhile")

// A restorePlan has the steps that restore images of one repository. A dry run reports them, and a run carries them out
// (ADR 295).
type restorePlan struct {
	repo  meta.RepoName
	steps []*restoreStep
	parts int // the other manifests that come back with the images of the steps
}

// A restoreStep is one command. It restores tag or, without a tag, a manifest with all its tags that are free.
type restoreStep struct {
	tag   meta.Tag
	had   []meta.Tag       // the tags that the manifest or the tag had when it was deleted
	image api.ChangedImage // what is to come back; after the command, what has come back
	err   error            // why the plan or the command has refused the step
}

// A restorePlanner makes the checks of the commands for one repository, and changes nothing.
type restorePlanner struct {
	restorePlan
	store  *meta.Store
	expect api.Expected
	quotas *meta.UndeletePlan // has the steps of all repositories so far
	family deletion.Family

	restorable map[digest.Digest]bool // the deleted manifests within their grace period
	back       map[digest.Digest]bool // the images of the accepted steps
	backParts  map[digest.Digest]bool
	decided    map[meta.Tag]error // the tags of the steps, each with nil or the error of its step
}

// planRestore plans to restore what is selected. It begins with the newest deletion. So of two deletions of a tag, the
// newer one gets it, and the newest images get the room that a quota has left.
func (e *Editor) planRestore(
	repo meta.RepoName, all []*imageSelector, expect api.Expected, quotas *meta.UndeletePlan,
) (restorePlan, error) {
	p := restorePlanner{
		repo: repo, store: e.Meta, expect: expect, quotas: quotas, decided: map[meta.Tag]error{},
		restorable: map[digest.Digest]bool{}, back: map[digest.Digest]bool{}, backParts: map[digest.Digest]bool{},
	}

	deleted, err := e.Meta.Deleted(repo)
	if err == nil {
		p.family, err = deletion.ReadFamily(e.Meta.DB, repo)
	}
	if meta.Absent(err) {
		return p.restorePlan, nil
	}
	if err != nil {
		return p.restorePlan, err
	}

	for _, d := range deleted {
		p.restorable[d.Digest] = p.restorable[d.Digest] || d.Tag == ""
	}
	for _, d := range deleted {
		if err := p.addSteps(all, d); err != nil {
			return p.restorePlan, err
		}
	}

	maps.DeleteFunc(p.backParts, func(d digest.Digest, _ bool) bool { return p.back[d] })
	p.parts = len(p.backParts)
	return p.restorePlan, nil
}

// addSteps adds the steps for what of d is selected. An older deletion of a tag that has a step is passed over.
func (p *restorePlanner) addSteps(all []*imageSelector, d meta.Deleted) error {
	manifest, tags := p.selected(all, d)
	exact := p.expect != nil
	if d.Tag == "" && (manifest || exact && len(tags) > 0) { // a tag alone would mean its last deletion
		return p.addManifest(d)
	}

	if manifest && !exact {
		tags = d.Tags
	}
	for _, t := range tags {
		if _, hasStep := p.decided[t]; hasStep {
			continue
		}
		if err := p.addTag(t, d.Digest); err != nil {
			return err
		}
	}
	return nil
}

// selected returns whether the manifest of d is selected, and which of its tags.
func (p *restorePlanner) selected(all []*imageSelector, d meta.Deleted) (manifest bool, tags []meta.Tag) {
	for _, s := range all {
		if !s.inRepo(p.repo) {
			continue
		}
		if s.hasManifest(d.Digest) {
			s.found, manifest = true, true
		}
		for _, t := range d.Tags {
			if s.hasTag(t) && p.expect.Allows(p.repo, t, d.Digest) {
				s.found, tags = true, append(tags, t)
			}
		}
	}
	slices.Sort(tags)
	return manifest, tags
}

// addTag adds the step for a tag whose last deletion had the image d.
func (p *restorePlanner) addTag(t meta.Tag, d digest.Digest) error {
	tags := []meta.Tag{t}
	step := &restoreStep{tag: t, had: tags, image: api.ChangedImage{Repository: p.repo, Digest: d, Tags: tags}}

	exists, err := p.exists(t)
	if err != nil {
		return err
	}
	if exists {
		step.err = meta.ErrConflict
	}
	return p.add(step)
}

// addManifest adds the step for a deleted manifest. The step is refused if it would restore a tag that the caller has
// not seen, or a tag whose newer image has found no room.
func (p *restorePlanner) addManifest(d meta.Deleted) error {
	if p.back[d.Digest] { // it comes back with a tag
		return nil
	}

	step := &restoreStep{had: d.Tags, image: api.ChangedImage{Repository: p.repo, Digest: d.Digest}}
	for _, t := range slices.Sorted(slices.Values(d.Tags)) {
		exists, err := p.exists(t)
		if err != nil {
			return err
		}

		newer, hasStep := p.decided[t]
		switch {
		case p.expect != nil && p.expect[string(p.repo)+":"+string(t)] == "":
			step.err = errDeletedAgain
		case exceedsQuota(newer):
			step.err = newer
		case !exists && !hasStep:
			step.image.Tags = append(step.image.Tags, t)
		}
	}
	return p.add(step)
}

func (p *restorePlanner) exists(t meta.Tag) (bool, error) {
	_, err := p.store.ResolveTag(p.repo, t)
	if meta.Absent(err) {
		return false, nil
	}
	return err == nil, err
}

// add appends a step. It refuses the step if the quotas have no room for the image with all its parts.
func (p *restorePlanner) add(step *restoreStep) error {
	if step.err == nil {
		step.err = p.reserve(step.image)
		if step.err != nil && !exceedsQuota(step.err) {
			return step.err
		}
	}

	if !errors.Is(step.err, errDeletedAgain) {
		for _, t := range step.image.Tags {
			p.decided[t] = step.err
		}
	}
	p.steps = append(p.steps, step)
	return nil
}

// reserve adds an image and its deleted parts to the usage of the quotas.
func (p *restorePlanner) reserve(image api.ChangedImage) error {
	all := []meta.Undeletion{{Digest: image.Digest, Tags: image.Tags}}
	if !p.back[image.Digest] { // otherwise an earlier step has the parts
		for _, part := range p.family.Deleted(image.Digest) {
			if part.Digest != image.Digest && p.restorable[part.Digest] && !p.back[part.Digest] {
				all = append(all, meta.Undeletion{Digest: part.Digest, Tags: part.Tags})
			}
		}
	}
	if err := p.quotas.Add(p.repo, all...); err != nil {
		return err
	}

	p.back[image.Digest] = true
	for _, part := range all[1:] {
		p.backParts[part.Digest] = true
	}
	return nil
}

func exceedsQuota(err error) bool { return errors.As(err, new(*meta.QuotaError)) }
