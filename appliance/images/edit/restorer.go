package edit

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"

	"github.com/opencontainers/go-digest"
	"golang.org/x/sync/errgroup"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/registry"
	"skerry.dev/skerry/appliance/registry/deletion"
	"skerry.dev/skerry/meta"
)

var errDeletedAgain = errors.New("it was changed and deleted again meanwhile")

// A restorer restores images of one repository. It collects steps that do not depend on each other, and runs them at
// once, so that their commands share a write to the log.
type restorer struct {
	*Editor
	r        *http.Request
	who      registry.Caller
	repo     meta.RepoName
	expect   api.Expected
	report   *api.ImagesReport
	progress func(api.ImagesReport)
	seen     map[meta.Tag]bool // tags that came back, or were refused
	back     []digest.Digest

	steps []*restoreStep
	busy  map[string]bool // the tags and manifests that steps restore
}

// A restoreStep is one command. It restores tag or, without a tag, a manifest with all its tags that are free.
type restoreStep struct {
	tag    meta.Tag
	wanted []meta.Tag       // the tags of a manifest that the caller expects
	image  api.ChangedImage // what is to come back; after the command, what has come back
	err    error
}

// restoreAll restores what is selected. The images that came back get their parts, even after an error.
func (r *restorer) restoreAll(ctx context.Context, all []*imageSelector, deleted []meta.Deleted) error {
	err := r.restoreSelected(ctx, all, deleted)
	return cmp.Or(err, r.restoreParts(ctx))
}

// restoreSelected begins with the newest deletion. So of two deletions of a tag, the newer one gets it.
func (r *restorer) restoreSelected(ctx context.Context, all []*imageSelector, deleted []meta.Deleted) error {
	stepsMax, err := r.stepsAtOnce()
	if err != nil {
		return err
	}

	for _, d := range deleted {
		waits := slices.ContainsFunc(d.Tags, func(t meta.Tag) bool { return r.busy[string(t)] })
		if waits || r.busy[d.Digest.String()] || len(r.steps) >= stepsMax {
			if err := r.runSteps(ctx); err != nil {
				return err
			}
		}
		r.addSteps(all, d)
	}
	return r.runSteps(ctx)
}

// stepsAtOnce returns how many steps may be collected. Under a quota, the order decides which images find room.
func (r *restorer) stepsAtOnce() (int, error) {
	quotas, err := r.Meta.Quotas()
	applies := func(q meta.Quota) bool { return q.Repository == r.repo || q.Namespace == r.repo.Namespace() }
	if slices.ContainsFunc(quotas, applies) {
		return 1, err
	}
	return progressEvery, err
}

// addSteps adds the steps for what of d is selected. An older deletion of a tag that came back already is passed over.
func (r *restorer) addSteps(all []*imageSelector, d meta.Deleted) {
	manifest, tags := r.selected(all, d)
	exact := r.expect != nil
	if d.Tag == "" && (manifest || exact && len(tags) > 0) { // a tag alone would mean its last deletion
		r.addManifest(d)
		return
	}

	if manifest && !exact {
		tags = d.Tags
	}
	for _, t := range tags {
		if !r.seen[t] {
			r.seen[t], r.busy[string(t)] = true, true
			image := api.ChangedImage{Repository: r.repo, Digest: d.Digest, Tags: []meta.Tag{t}}
			r.steps = append(r.steps, &restoreStep{tag: t, image: image})
		}
	}
}

// selected returns whether the manifest of d is selected, and which of its tags.
func (r *restorer) selected(all []*imageSelector, d meta.Deleted) (manifest bool, tags []meta.Tag) {
	for _, s := range all {
		if !s.inRepo(r.repo) {
			continue
		}
		if s.hasManifest(d.Digest) {
			s.found, manifest = true, true
		}
		for _, t := range d.Tags {
			if s.hasTag(t) && r.expect.Allows(r.repo, t, d.Digest) {
				s.found, tags = true, append(tags, t)
			}
		}
	}
	slices.Sort(tags)
	return manifest, tags
}

// addManifest adds the step for a deleted manifest, unless that would restore a tag that the caller has not seen.
func (r *restorer) addManifest(d meta.Deleted) {
	step := &restoreStep{image: api.ChangedImage{Repository: r.repo, Digest: d.Digest, Tags: d.Tags}}
	if r.expect != nil {
		if slices.ContainsFunc(d.Tags, func(t meta.Tag) bool { return r.expect[r.name(t)] == "" }) {
			r.refuse(string(r.repo)+"@"+d.Digest.String(), errDeletedAgain.Error())
			return
		}
		step.wanted = d.Tags
	}

	r.busy[d.Digest.String()] = true
	for _, t := range d.Tags {
		r.busy[string(t)] = true
	}
	r.steps = append(r.steps, step)
}

// runSteps runs the collected steps, and reports them in their order.
func (r *restorer) runSteps(ctx context.Context) (err error) {
	if !r.report.DryRun {
		r.propose(ctx)
	}
	for _, step := range r.steps {
		err = cmp.Or(err, r.reportStep(step))
	}
	r.steps = nil
	clear(r.busy)

	before := r.report.Done
	if r.report.Done = len(r.report.Images); r.report.Done/progressEvery > before/progressEvery {
		r.progress(api.ImagesReport{Done: r.report.Done})
	}
	return err
}

func (r *restorer) propose(ctx context.Context) {
	var running errgroup.Group
	running.SetLimit(deletion.AtOnce)
	for _, step := range r.steps {
		running.Go(func() error {
			if step.tag != "" {
				step.image.Digest, step.err = r.restoreTag(ctx, step.tag, step.image.Digest)
			} else if _, step.err = r.Meta.UndeleteManifest(ctx, r.repo, step.image.Digest, r.who.Name); step.err == nil {
				step.image.Tags, step.err = r.Meta.TagsOn(r.repo, step.image.Digest) // a tag that exists keeps its image
			}
			return nil
		})
	}
	_ = running.Wait() // each step has its own error
}

// restoreTag restores a tag whose last deletion had the image d, and returns the image. The command has no condition.
// So if it brings another image than the caller expects, restoreTag deletes the tag again.
func (r *restorer) restoreTag(ctx context.Context, t meta.Tag, d digest.Digest) (digest.Digest, error) {
	if last, err := r.Meta.Restorable(r.repo, t, ""); err == nil && !r.expect.Allows(r.repo, t, last.Digest) {
		return d, errDeletedAgain
	}
	back, err := r.undeleteTag(ctx, r.repo, t, r.who.Name)
	if err != nil || r.expect.Allows(r.repo, t, back) {
		return cmp.Or(back, d), err
	}
	return d, cmp.Or(deletion.Tag(context.WithoutCancel(ctx), r.Meta, r.repo, t, &back, r.who.Name), errDeletedAgain)
}

// reportStep adds the result of a step to the report and to the audit log.
func (r *restorer) reportStep(step *restoreStep) error {
	i := step.image
	switch {
	case step.tag == "" && errors.Is(step.err, meta.ErrNotFound):
		return nil // it came back with a tag
	case step.tag != "" && errors.Is(step.err, meta.ErrConflict):
		r.refuse(r.name(step.tag), fmt.Sprintf("the tag exists again; to restore the deleted image beside it, "+
			"run skerry undelete %s@%s", r.repo, i.Digest))
		return nil
	case errors.Is(step.err, errDeletedAgain):
		r.refuse(r.name(step.tag), step.err.Error())
		return nil
	}
	if !r.report.DryRun {
		r.record(r.r, "undelete", r.who, i, step.err)
	}
	if step.err != nil {
		return step.err
	}

	for _, t := range i.Tags {
		r.seen[t] = true
	}
	for _, t := range step.wanted {
		if !slices.Contains(i.Tags, t) {
			r.refuse(r.name(t), "the tag exists again")
		}
	}
	r.back = append(r.back, i.Digest)
	r.report.Manifests++
	r.report.Images = append(r.report.Images, i)
	return nil
}

func (r *restorer) name(t meta.Tag) string { return string(r.repo) + ":" + string(t) }

func (r *restorer) refuse(image, why string) {
	r.report.Refused = append(r.report.Refused, api.RefusedImage{Image: image, Reason: why})
}

// restoreParts restores what belongs to the images that came back: the images for single platforms, signatures, and
// other artifacts about them.
func (r *restorer) restoreParts(ctx context.Context) error {
	if r.report.DryRun {
		return nil
	}
	parts, err := deletion.Restore(ctx, r.Meta, r.repo, r.back, r.who.Name)
	for _, m := range parts {
		r.record(r.r, "undelete", r.who, api.ChangedImage{Repository: r.repo, Digest: m.Digest, Tags: m.Tags}, nil)
	}
	r.report.Manifests += len(parts)
	return err
}
