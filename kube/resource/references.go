package resource

import (
	"fmt"
	"slices"

	configv1 "github.com/openshift/api/config/v1"
	registryv1 "github.com/openshift/api/imageregistry/v1"
)

// A Reference names a Secret or a ConfigMap that another object uses.
type Reference struct{ Kind, Name string }

// String returns the name that commands accept, such as secret/NAME.
func (r Reference) String() string {
	k, _ := KindOf(r.Kind)
	return k.Short + "/" + r.Name
}

// Optional reports whether the registry works without the object.
func (r Reference) Optional() bool { return slices.Contains(optionalReferences(), r) }

// optionalReferences returns the objects that the registry finds by their names alone.
func optionalReferences() []Reference {
	return []Reference{{SecretKind, PullSecret}, {ConfigMapKind, ImagePolicy}}
}

// Referable reports whether a [Reference] can name objects of the kind.
func (k Kind) Referable() bool { return k.Name == SecretKind || k.Name == ConfigMapKind }

// Refers reports whether objects of the kind can have references.
func (k Kind) Refers() bool { return k.funcs.references != nil }

// References returns the Secrets and ConfigMaps that a JSON document of the kind uses, each once.
func (k Kind) References(doc []byte) (all []Reference, err error) {
	if !k.Refers() {
		return nil, nil
	}
	o := k.empty()
	if err := Unmarshal(doc, o); err != nil {
		return nil, fmt.Errorf("read the references of a %s: %w", k.Name, err)
	}
	for _, r := range k.funcs.references(o) {
		if r.Name != "" && !slices.Contains(all, r) {
			all = append(all, r)
		}
	}
	return all, nil
}

// configReferences includes the optional objects, because they apply to the entire registry.
func configReferences(o *registryv1.Config) []Reference {
	storage := storageOf(o.Spec.Storage)
	all := append(optionalReferences(), Reference{ConfigMapKind, storage.TrustedCA})
	if len(storageKindNamed(storage.Kind).keys) > 0 {
		all = append(all, Reference{SecretKind, StorageSecret})
	}
	for _, route := range o.Spec.Routes {
		all = append(all, Reference{SecretKind, route.SecretName})
	}
	return all
}

func imageReferences(o *configv1.Image) []Reference {
	return []Reference{{ConfigMapKind, o.Spec.AdditionalTrustedCA.Name}}
}

func webhookReferences(o *WebhookObject) []Reference {
	return []Reference{{SecretKind, o.Spec.SecretName}, {ConfigMapKind, o.Spec.TrustedCA.Name}}
}

func ldapReferences(o *LDAPObject) []Reference {
	return []Reference{{SecretKind, o.Spec.BindPassword.Name}, {ConfigMapKind, o.Spec.CA.Name}}
}
