package objects

import (
	"context"
	"fmt"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/api/outcome"
	"skerry.dev/skerry/appliance/oci/naming"
	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

// An upstream without spec.login uses the credentials of its registry only while it is alone. So a change of another
// upstream could take them away, or could lend them. This file prevents both (ADR 292).

// SetLoginCommand returns the command that lets an upstream use the credentials of its registry.
func SetLoginCommand(upstream string) string {
	return plain.Command("skerry", "patch", "upstream", upstream, "-p", "spec: {login: true}")
}

// checkLogin returns an error if a changed Upstream would take the credentials from another one, or if it has a
// spec.login that a node would ignore. It ignores other kinds.
func (o *Objects) checkLogin(ctx context.Context, next meta.Resource, dryRun bool) error {
	if next.Kind != resource.UpstreamKind {
		return nil
	}
	u, err := resource.ReadUpstream(next.Doc)
	if err != nil {
		return err
	}

	upstreams := o.Effective().Upstreams
	_, known := upstreams.Of(u.Registry).Get(u.Name)
	if first, is := upstreams.UndecidedBeside(u); is && !known && o.HasLogin != nil && o.HasLogin(u.Registry) {
		return fmt.Errorf("%w: upstream/%s uses the credentials of %s, and would lose them beside a second upstream; "+
			"first run %s", api.ErrConflict, first.Name, first.Registry, SetLoginCommand(first.Name))
	}

	if u.Login == nil {
		return nil
	}
	if err := o.Meta.RequireLevel(ctx, dryRun); err != nil {
		return fmt.Errorf("spec.login: %w", err)
	}
	return nil
}

// keepLoginOff copies a stored spec.login: false into a document without the field. Otherwise a sync of files would
// undo [Objects.withdrawLogin].
func keepLoginOff(d resource.Document, old []byte) {
	if stored, err := resource.ReadUpstream(old); err == nil && stored.Login != nil && !*stored.Login {
		d.DefaultLogin(false)
	}
}

// withdrawLogin must run before the stored Upstream old is deleted, or is replaced by next. If old has spec.login: true
// and leaves its registry, the remaining upstream gets spec.login: false.
func (o *Objects) withdrawLogin(ctx context.Context, old, next []byte) error {
	leaving, _ := resource.ReadUpstream(old) // an absent or unreadable object has no field and no registry
	coming, _ := resource.ReadUpstream(next)
	if leaving.Login == nil || !*leaving.Login || naming.SameHost(coming.Registry, leaving.Registry) {
		return nil
	}
	remaining, is := o.Effective().Upstreams.UndecidedBeside(leaving)
	if !is {
		return nil
	}

	stored, err := o.Meta.Resource(resource.UpstreamKind, "", remaining.Name)
	if err != nil {
		return err
	}
	d, err := resource.Decode(stored.Doc)
	if err != nil {
		return err
	}
	d.DefaultLogin(false)
	_, err = o.applyOnce(outcome.Track(ctx), d, false)
	return err
}
