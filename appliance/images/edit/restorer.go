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

// A restorer carries out the plan for one repository, or in a dry run only reports it. It collects steps that do not
// depend on each other, and runs them at once, so that their commands share a write to the log.
type restorer struct {
	*Editor
	restorePlan
	r        *http.Request
	who      registry.Caller
	expect   api.Expected
	report   *api.ImagesReport
	progress func(api.ImagesReport)
	back     []digest.Digest
	tags     []meta.Tag // that came back
	full     bool       // a quota has refused a step
}

// restoreAll runs the plan. The images that came back get their parts, even after an error.
func (r *restorer) restoreAll(ctx context.Context) error {
	err := r.restoreSelected(ctx)
	return cmp.Or(err, r.restoreParts(ctx))
}

// restoreSelected runs the steps in batches. A step waits for the earlier steps with its tags or its manifest.
func (r *restorer) restoreSelected(ctx context.Context) error {
	var batch []*restoreStep
	busy := map[meta.Tag]bool{}

	for _, step := range r.steps {
		manifest := digestAsTag(step.image.Digest)
		waits := busy[manifest] || slices.ContainsFunc(step.had, func(t meta.Tag) bool { return busy[t] })
		if waits || len(batch) == progressEvery {
			if err := r.runSteps(ctx, batch); err != nil {
				return err
			}
			batch = nil
			clear(busy)
		}

		batch = append(batch, step)
		busy[manifest] = step.tag == ""
		for _, t := range step.had {
			busy[t] = true
		}
	}
	return r.runSteps(ctx, batch)
}

// runSteps runs some steps, and reports them in their order.
func (r *restorer) runSteps(ctx context.Context, steps []*restoreStep) (err error) {
	if !r.report.DryRun {
		r.propose(ctx, steps)
	}
	for _, step := range steps {
		err = cmp.Or(err, r.reportStep(step))
	}

	before := r.report.Done
	if r.report.Done = len(r.report.Images); r.report.Done/progressEvery > before/progressEvery {
		r.progress(api.ImagesReport{Done: r.report.Done})
	}
	return err
}

func (r *restorer) propose(ctx context.Context, steps []*restoreStep) {
	var running errgroup.Group
	running.SetLimit(deletion.AtOnce)
	for _, step := range steps {
		if step.err != nil {
			continue
		}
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

// reportStep adds the result of a step to the report and to the audit log. It returns an error if the run must end.
func (r *restorer) reportStep(step *restoreStep) error {
	i := step.image
	switch {
	case step.tag == "" && errors.Is(step.err, meta.ErrNotFound):
		return nil // another request has restored it
	case step.tag != "" && errors.Is(step.err, meta.ErrConflict):
		r.refuse(r.name(step.tag), fmt.Sprintf("the tag exists again; to restore the deleted image beside it, "+
			"run skerry undelete %s@%s", r.repo, i.Digest))
		return nil
	case errors.Is(step.err, errDeletedAgain):
		r.refuse(r.nameOfStep(step), step.err.Error())
		return nil
	}

	exceeded, noRoom := errors.AsType[*meta.QuotaError](step.err)
	repeats := noRoom && r.full // a full quota can refuse thousands of images
	if !r.report.DryRun && !repeats {
		r.record(r.r, "undelete", r.who, i, step.err)
	}
	if noRoom {
		r.full = true
		r.refuseImage(i, exceeded.Error())
		return nil
	}
	if step.err != nil {
		return step.err
	}

	for _, t := range step.had {
		if r.expect != nil && !slices.Contains(i.Tags, t) {
			r.refuse(r.name(t), "the tag exists again")
		}
	}
	r.back, r.tags = append(r.back, i.Digest), append(r.tags, i.Tags...)
	r.report.Manifests++
	r.report.Images = append(r.report.Images, i)
	return nil
}

// refuseImage refuses each tag of an image or, if it has none, its digest.
func (r *restorer) refuseImage(i api.ChangedImage, why string) {
	for _, t := range i.Tags {
		r.refuse(r.name(t), why)
	}
	if len(i.Tags) == 0 {
		r.refuse(string(r.repo)+"@"+i.Digest.String(), why)
	}
}

func (r *restorer) nameOfStep(step *restoreStep) string {
	if step.tag == "" {
		return string(r.repo) + "@" + step.image.Digest.String()
	}
	return r.name(step.tag)
}

func (r *restorer) name(t meta.Tag) string { return string(r.repo) + ":" + string(t) }

func (r *restorer) refuse(image, why string) {
	r.report.Refused = append(r.report.Refused, api.RefusedImage{Image: image, Reason: why})
}

// restoreParts restores what belongs to the images that came back: the images for single platforms, signatures, and
// other artifacts about them.
func (r *restorer) restoreParts(ctx context.Context) error {
	if r.report.DryRun {
		r.report.Manifests += r.parts
		return nil
	}

	parts, err := deletion.Restore(ctx, r.Meta, r.repo, r.back, r.who.Name)
	for _, m := range parts {
		r.record(r.r, "undelete", r.who, api.ChangedImage{Repository: r.repo, Digest: m.Digest, Tags: m.Tags}, nil)
	}
	r.report.Manifests += len(parts)
	return err
}
