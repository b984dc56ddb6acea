package objects

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"
	"strings"
	"time"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/api/outcome"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

// recordEdit records that a request has replaced old with next. Either is zero if the object is absent.
func (o *Objects) recordEdit(ctx context.Context, a api.Applied, old, next meta.Resource) {
	var stored struct {
		Metadata struct {
			Generation        int
			CreationTimestamp time.Time
		}
	}
	_ = json.Unmarshal(old.Doc, &stored) // a new object has no document

	e := outcome.Edit{
		Object: a.Object, Change: a.Result, Before: old.Doc, On: scopeOfQuotas(old, next),
		OldVersion: old.Version, NewVersion: max(old.Version, next.Version),
	}
	switch {
	case stored.Metadata.Generation == 1:
		e.Since = stored.Metadata.CreationTimestamp
	case old.Doc != nil && old.Version <= o.startVersion:
		e.Since = o.started
	}
	api.RecordEdit(ctx, e, a.Changes)
}

// scopeOfQuotas returns the namespace or the repository of each object that is a quota.
func scopeOfQuotas(objects ...meta.Resource) (on []string) {
	for _, object := range objects {
		if q, err := resource.ReadQuota(object.Doc); err == nil && object.Kind == resource.QuotaKind {
			on = append(on, cmp.Or(q.Namespace, string(q.Repository)))
		}
	}
	return slices.Compact(on)
}

// recordDeletion records that a request has deleted old, or has reset it to its defaults.
func (o *Objects) recordDeletion(ctx context.Context, k resource.Kind, name string, old meta.Resource) {
	var before, after struct{ Spec json.RawMessage }
	next, _ := o.stored(k, name) // zero unless the kind has a default
	_ = json.Unmarshal(old.Doc, &before)
	_ = json.Unmarshal(next.Doc, &after)
	changes, _ := k.ViewChanges(before.Spec, after.Spec) // a damaged object is recorded without its values

	deleted := api.Applied{Object: k.Short + "/" + name, Result: api.ResultDeleted, Changes: changes}
	o.recordEdit(ctx, deleted, old, next)
}

// describeTagRules returns rules as a spec with one field for each pattern, so that a record has only the changed ones.
func describeTagRules(rules []meta.TagRule) map[string]string {
	spec := map[string]string{}
	for _, r := range rules {
		pattern, state := r.Repositories+":"+r.Tags, "protected"
		if r.Except != "" {
			state += " except " + r.Except
		}
		spec[pattern] = strings.TrimPrefix(spec[pattern]+", "+state, ", ")
	}
	return spec
}
