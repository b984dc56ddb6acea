package edit

import (
	"context"
	"errors"
	"net/http"
	"slices"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/appliance/registry"
	"skerry.dev/skerry/appliance/registry/deletion"
	"skerry.dev/skerry/appliance/storage/keep"
	"skerry.dev/skerry/meta"
)

// DeleteUntagged deletes images for a rule that an administrator has set (I11). It keeps images that have a tag, and
// those that retention would keep because they are in use. The audit log gets the name of the rule.
func (e *Editor) DeleteUntagged(ctx context.Context, repo meta.RepoName, images []digest.Digest, rule string) error {
	if err := e.ready(ctx, false); err != nil {
		return err
	}
	p, err := e.planUntagged(ctx, repo, images)
	if err != nil || len(p.Gone()) == 0 {
		return err
	}
	if err := e.Meta.ApproveDeletion(ctx); err != nil {
		return err
	}
	if p, err = e.planUntagged(ctx, repo, images); err != nil { // the approval can take minutes
		return err
	}
	r := new(http.Request).WithContext(ctx)
	r.RemoteAddr = "schedule" // for the audit log
	var failed error
	run := deletion.Run{Meta: e.Meta, Actor: auth.ActorPruner, Done: func(did deletion.Result) {
		failed = errors.Join(failed, did.Err)
		if did.Gone {
			deleted := api.ChangedImage{Repository: repo, Digest: did.Digest, Tags: did.Tags}
			e.record(r, registry.Delete, registry.Caller{Name: auth.ActorPruner, How: rule}, deleted, nil)
		}
	}}
	if err := run.Do(ctx, p); err != nil {
		return err
	}
	return failed
}

func (e *Editor) planUntagged(ctx context.Context, repo meta.RepoName, images []digest.Digest) (*deletion.Plan, error) {
	used, err := e.Keep.Guard(keep.Query{Job: keep.Retention, Young: usedWithin})(ctx)
	if err != nil {
		return nil, err
	}
	protected, err := e.Meta.TagRules()
	if err != nil {
		return nil, err
	}
	held, err := e.Meta.StoredManifests(repo, false)
	if err != nil {
		return nil, err
	}
	p := deletion.NewPlan(repo, held, protected, used)
	p.Decide(deletion.Choice{Manifest: func(d digest.Digest) (chosen, exactly bool) {
		return slices.Contains(images, d), false
	}})
	return p, nil
}
