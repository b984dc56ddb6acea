package objects

import (
	"errors"
	"fmt"

	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

// Secret returns the data of a Secret. It returns [meta.ErrNotFound] if there is none with this name.
// That error also wraps [ErrNotCopied] if the Kubernetes cluster may have the Secret.
func (o *Objects) Secret(name string) (map[string][]byte, error) {
	r, err := o.Meta.Resource(resource.SecretKind, resource.SecretNamespace, name)
	if errors.Is(err, meta.ErrNotFound) && o.lookupFailed(resource.Reference{Kind: resource.SecretKind, Name: name}) {
		return nil, fmt.Errorf("%w: %w", err, ErrNotCopied)
	}
	if err != nil {
		return nil, err
	}
	return resource.SecretData(r.Doc)
}

// ConfigMap returns the data of a ConfigMap. It returns [meta.ErrNotFound] if there is none with this name.
func (o *Objects) ConfigMap(name string) (map[string][]byte, error) {
	r, err := o.Meta.Resource(resource.ConfigMapKind, resource.ConfigMapNamespace, name)
	if err != nil {
		return nil, err
	}
	return resource.ConfigMapData(r.Doc)
}

// TrustProblem describes what is wrong with the CAs that the stored image.config trusts. It returns "" if they are
// valid.
func (o *Objects) TrustProblem() (string, error) {
	k, _ := resource.KindOf(resource.ImageKind)
	r, err := o.Get(k, resource.SingleName)
	if err != nil {
		return "", err
	}
	return o.TrustProblemOf(r.Doc)
}

// TrustProblemOf is [Objects.TrustProblem] for the given image.config.
func (o *Objects) TrustProblemOf(image []byte) (string, error) {
	name, err := resource.TrustedCA(image)
	if name == "" || err != nil {
		return "", err
	}
	data, err := o.ConfigMap(name)
	if errors.Is(err, meta.ErrNotFound) {
		return fmt.Sprintf("spec.additionalTrustedCA: there is no ConfigMap %s", name), nil
	}
	if err != nil {
		return "", err
	}
	return resource.CheckCertificates(name, data), nil
}

// RouteCertificateProblems describes each route whose Secret exists, but has no usable certificate.
func (o *Objects) RouteCertificateProblems(routes []resource.Route) (all []string, err error) {
	for _, r := range routes {
		if r.Secret == "" || r.Hostname == "" {
			continue
		}
		secret, err := o.Secret(r.Secret)
		if errors.Is(err, meta.ErrNotFound) {
			continue
		}
		if err != nil {
			return nil, err
		}
		if _, _, err := resource.RouteCertificate(secret, r.Hostname, o.Now()); err != nil {
			all = append(all, fmt.Sprintf("route %s (host %s), Secret %s: %v", r.Name, r.Hostname, r.Secret, err))
		}
	}
	return all, nil
}
