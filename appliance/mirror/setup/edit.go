package setup

import (
	"context"
	"encoding/json"
	"errors"
	"strconv"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

// editTries limits how often an edit is repeated after concurrent changes of its object.
const editTries = 32

// An edit changes one object. If the object does not exist, change gets an empty one.
type edit struct {
	kind, name string
	change     func(object) error
}

// An object is a configuration object, or a part of one, as JSON decodes it.
type object map[string]any

// part returns the fields below key, and adds the key if it is missing.
func (o object) part(key string) object {
	fields, ok := o[key].(map[string]any)
	if !ok {
		fields = map[string]any{}
		o[key] = fields
	}
	return fields
}

func kindOf(name string) resource.Kind {
	k, _ := resource.KindOf(name) // all callers pass a constant
	return k
}

func (s Setup) applyAll(ctx context.Context, edits []edit, dryRun bool, actor string) (all []api.Applied, err error) {
	s.Editing.Lock()
	defer s.Editing.Unlock()
	for _, e := range edits {
		var a api.Applied
		for range editTries {
			if a, err = s.apply(ctx, e, dryRun, actor); !errors.Is(err, meta.ErrConflict) {
				break
			}
		}
		if err != nil {
			return nil, err
		}
		if dryRun && e.kind == resource.ImageKind {
			a.Warnings = nil // they would be about the ConfigMap that the dry run has not stored
		}
		all = append(all, a)
	}
	return all, nil
}

// apply makes an edit. It returns [meta.ErrConflict] if another request has changed the object meanwhile.
func (s Setup) apply(ctx context.Context, e edit, dryRun bool, actor string) (api.Applied, error) {
	k, o := kindOf(e.kind), object{}
	stored, err := s.Objects.Get(k, e.name)
	if err == nil {
		err = json.Unmarshal(stored.Doc, &o)
	}
	if err != nil && !errors.Is(err, meta.ErrNotFound) {
		return api.Applied{}, err
	}
	if err := e.change(o); err != nil {
		return api.Applied{}, err
	}
	o["apiVersion"] = k.APIVersion()
	o["kind"] = k.Name
	o.part("metadata")["name"] = e.name
	o.part("metadata")["resourceVersion"] = strconv.FormatUint(stored.Version, 10)
	doc, err := json.Marshal(o)
	if err != nil {
		return api.Applied{}, err
	}
	return s.Objects.Operator().ApplyObject(ctx, api.ApplyRequest{Document: string(doc), DryRun: dryRun}, actor)
}

// read passes o to a function that reads stored objects.
func read[T any](o object, parse func(doc []byte) (T, error)) (value T, err error) {
	doc, err := json.Marshal(o)
	if err != nil {
		return value, err
	}
	return parse(doc)
}
