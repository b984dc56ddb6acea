package operator

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"skerry.dev/skerry/kube/resource"
)

// imported has the cluster's objects, and the result of their import.
type imported struct {
	objects map[string]*unstructured.Unstructured // by kind; these kinds have a single object
	invalid map[string]string                     // by kind, why the newest object is not in force
	unknown map[string][]string                   // by kind, fields that this version does not know
	missing []string                              // messages about missing references
	at      map[reference]string                  // the namespaces of existing references
}

// kinds returns the kinds of objects that come from the cluster.
func (b imported) kinds() (names []string) {
	for _, k := range resource.Kinds() {
		if k.Namespace != "" || b.objects[k.Name] != nil {
			names = append(names, k.Name)
		}
	}
	return names
}

// importObjects imports the objects of the cluster. It imports referenced objects first, so that no object is in force
// without them.
func (o *Operator) importObjects(ctx context.Context, set *statefulSet) (b imported, err error) {
	b = imported{
		objects: map[string]*unstructured.Unstructured{}, at: map[reference]string{},
		invalid: map[string]string{}, unknown: map[string][]string{},
	}
	var singles []resource.Kind
	for _, k := range resource.Kinds() {
		if !k.Single() || o.cfg.Cluster.Lacks(k.Group) {
			continue
		}
		object, err := o.single(ctx, k, set)
		if err != nil {
			return b, err
		}
		if object != nil {
			b.objects[k.Name] = object
			singles = append(singles, k)
		}
	}
	for _, r := range references(b.objects) {
		if err := o.bringReference(ctx, &b, r); err != nil {
			return b, err
		}
	}
	if err := o.bringPullSecret(ctx); err != nil {
		return b, err
	}
	if err := o.bringImagePolicy(ctx); err != nil {
		return b, err
	}
	for _, k := range singles {
		wrong, unknown, err := o.take(ctx, bare(b.objects[k.Name]))
		if err != nil {
			return b, err
		}
		if wrong != "" {
			b.invalid[k.Name] = wrong
		}
		if len(unknown) > 0 {
			b.unknown[k.Name] = unknown
		}
	}
	return b, nil
}

// take gives an object to the registry, without the fields that this version does not know. An upgrade of the cluster
// may add and fill such fields.
func (o *Operator) take(ctx context.Context, object map[string]any) (wrong string, unknown []string, err error) {
	doc, err := json.Marshal(object)
	if err != nil {
		return "", nil, fmt.Errorf("write object: %w", err)
	}
	if doc, unknown, err = resource.Known(doc); err != nil {
		return "", nil, err
	}
	wrong, err = o.cfg.Registry.Take(ctx, doc)
	return wrong, unknown, err
}

// single returns the single object of a kind. If there is none, it creates the object from the settings that are in
// force here. It returns nil if the cluster does not have the kind.
func (o *Operator) single(ctx context.Context, k resource.Kind, set *statefulSet) (*unstructured.Unstructured, error) {
	all := o.objects(kindOf(k), "")
	have, err := all.Get(ctx, resource.SingleName, metav1.GetOptions{})
	switch {
	case err == nil && (have.GetDeletionTimestamp() == nil || k.Name != resource.ConfigKind):
		return have, nil
	case err == nil: // the finalizer of OpenShift's operator delays the deletion, so remove it
		have.SetFinalizers(nil)
		_, err = all.Update(ctx, have, metav1.UpdateOptions{})
	}
	if err != nil && !apierrors.IsNotFound(err) {
		return nil, fmt.Errorf("read %s: %w", k.Short, err)
	}
	doc, err := o.cfg.Registry.Object(k, resource.SingleName)
	if err != nil {
		return nil, err
	}
	here := new(unstructured.Unstructured)
	if err := here.UnmarshalJSON(doc); err != nil {
		return nil, fmt.Errorf("read %s: %w", k.Short, err)
	}
	first := &unstructured.Unstructured{Object: bare(here)}
	if spec, is := first.Object["spec"].(map[string]any); is {
		maps.DeleteFunc(spec, func(_ string, v any) bool { return v == nil })
		if k.Name == resource.ConfigKind && set != nil {
			spec["replicas"] = int64(set.replicas()) // keep the current number
		}
	}
	made, err := all.Create(ctx, first, metav1.CreateOptions{})
	if apierrors.IsNotFound(err) {
		return nil, nil //nolint:nilnil // the cluster has the group, but not the kind
	}
	if err != nil {
		return nil, fmt.Errorf("create %s: %w", k.Short, err)
	}
	return made, nil
}

// A reference is a reference to a Secret or a ConfigMap.
type reference struct{ kind, name string }

// references returns the references in the objects, each once.
func references(objects map[string]*unstructured.Unstructured) (all []reference) {
	seen := map[reference]bool{{resource.SecretKind, ""}: true, {resource.ConfigMapKind, ""}: true}
	add := func(kind, name string) {
		if r := (reference{kind, name}); !seen[r] {
			seen[r] = true
			all = append(all, r)
		}
	}
	at := func(kind string, path ...string) any {
		if objects[kind] == nil {
			return nil
		}
		v, _, _ := unstructured.NestedFieldNoCopy(objects[kind].Object, append([]string{"spec"}, path...)...)
		return v
	}
	text := func(v any) string {
		s, _ := v.(string)
		return s
	}
	for _, backend := range resource.StorageFieldsWithSecret() {
		if at(resource.ConfigKind, "storage", backend) != nil {
			add(resource.SecretKind, resource.StorageSecret)
		}
	}
	routes, _ := at(resource.ConfigKind, "routes").([]any)
	for _, r := range routes {
		if r, is := r.(map[string]any); is {
			add(resource.SecretKind, text(r["secretName"]))
		}
	}
	add(resource.ConfigMapKind, text(at(resource.ConfigKind, "storage", "s3", "trustedCA", "name")))
	add(resource.ConfigMapKind, text(at(resource.ImageKind, "additionalTrustedCA", "name")))
	return all
}

// bringReference imports a referenced object, from the namespace that OpenShift uses, or else from the registry's own
// namespace. If the object was deleted, the imported copy stays in force.
func (o *Operator) bringReference(ctx context.Context, b *imported, r reference) error {
	k, _ := resource.KindOf(r.kind)
	places := []place{{k.Namespace, r.name}, {o.cfg.Cluster.Home(), r.name}}
	if r.name == resource.StorageSecret {
		places = append(places, place{k.Namespace, resource.CloudSecret})
	}
	at, wrong, err := o.bringFirst(ctx, r, places...)
	switch {
	case err != nil:
		return err
	case at == "":
		b.missing = append(b.missing, fmt.Sprintf("there is no %s %s/%s", r.kind, k.Namespace, r.name))
		return nil
	case wrong != "":
		b.missing = append(b.missing, fmt.Sprintf("%s %s/%s: %s", r.kind, at, r.name, wrong))
	}
	b.at[r] = at
	return nil
}

// bringPullSecret imports the logins for other registries that all image streams use, if there are any. It prefers
// OpenShift's own pull secret, which may change, to the copy that OpenShift's operator makes of it.
func (o *Operator) bringPullSecret(ctx context.Context) error {
	r := reference{resource.SecretKind, resource.PullSecret}
	_, _, err := o.bringFirst(ctx, r, place{resource.ConfigMapNamespace, "pull-secret"},
		place{resource.SecretNamespace, r.name}, place{o.cfg.Cluster.Home(), r.name})
	return err
}

// bringImagePolicy imports the image policy, if there is one. Even an invalid policy is put into force, and refuses
// images; the registry reports what is wrong with it.
func (o *Operator) bringImagePolicy(ctx context.Context) error {
	r := reference{resource.ConfigMapKind, resource.ImagePolicy}
	_, _, err := o.bringFirst(ctx, r, place{resource.ConfigMapNamespace, r.name}, place{o.cfg.Cluster.Home(), r.name})
	return err
}

// A place is a possible location of an object.
type place struct{ namespace, name string }

// bringFirst imports the first object that exists in these places, under the name of r. It returns the namespace of the
// object, or "" if there is none.
func (o *Operator) bringFirst(ctx context.Context, r reference, places ...place) (at, wrong string, err error) {
	k, _ := resource.KindOf(r.kind)
	for _, p := range places {
		found, err := o.get(ctx, kindOf(k), p.namespace, p.name)
		if apierrors.IsForbidden(err) || err == nil && found == nil {
			continue // reading from a missing namespace is forbidden, too
		}
		if err != nil {
			return "", "", err
		}
		doc := bare(found)
		about := doc["metadata"].(map[string]any)
		about["namespace"] = k.Namespace
		about["name"] = r.name
		wrong, _, err = o.take(ctx, doc)
		return p.namespace, wrong, err
	}
	return "", "", nil
}
