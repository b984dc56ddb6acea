package updates

import (
	"fmt"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/openshift/release"
	"skerry.dev/skerry/kube/resource"
)

// CheckObject returns [api.ErrInvalid] for an UpdateGraph with a key that cannot be read. It accepts other kinds.
func CheckObject(d resource.Document) error {
	if d.Kind.Name != resource.UpdateGraphKind {
		return nil
	}
	doc, _, err := d.Revise(nil, resource.Stamp{})
	if err != nil {
		return err
	}
	spec, err := resource.ReadUpdateGraph(doc)
	for i, key := range spec.Keys {
		if _, err := release.ParseKeys(key); err != nil {
			return fmt.Errorf("%w:\nspec.keys[%d]: %w", api.ErrInvalid, i, err)
		}
	}
	return err
}
