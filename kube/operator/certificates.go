package operator

import (
	"context"
	"maps"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"skerry.dev/skerry/appliance/oci/naming"
	"skerry.dev/skerry/kube/resource"
)

// These are the ConfigMaps through which OpenShift distributes certificates, and the one through which its registry
// gets them.
const (
	certificatesName = "image-registry-certificates" // the nodes of the cluster trust these
	ownCAName        = "image-registry-ca"
	managedNamespace = "openshift-config-managed"
	serviceCAName    = "serviceca"
	serviceCAKey     = "service-ca.crt"
)

// certificates returns ConfigMaps with the certificates to trust for each registry. A key is a host, with .. instead of
// the colon before the port.
func (s observedState) certificates() []object {
	own := map[string]string{}
	all := map[string]string{}
	ca := s.ca
	if s.storageCA != "" && !s.spec.DisableRedirect && s.state() != resource.Removed {
		ca += "\n" + s.storageCA // clients are redirected to the object store
	}
	for _, host := range s.names() {
		if ca != "" {
			own[keyOf(host)] = ca
		}
	}
	for key, pem := range s.trusted {
		all[key] = string(pem)
	}
	maps.Copy(all, own)
	if s.storageCA != "" {
		all["storage-ca-bundle.pem"] = s.storageCA
	}
	if !s.openshift {
		plain := []object{configMap(s.home, certificatesName, nil, all)}
		if s.ca != "" {
			plain = append(plain, configMap(s.home, ownCAName, nil, map[string]string{"ca.crt": s.ca}))
		}
		return plain
	}
	return []object{
		configMap(resource.SecretNamespace, certificatesName, nil, all),
		configMap(managedNamespace, ownCAName, nil, own),
		configMap(resource.SecretNamespace, serviceCAName, annotated(map[string]string{
			"service.beta.openshift.io/inject-cabundle": "true",
		}), nil),
		configMap(resource.SecretNamespace, "trusted-ca", map[string]any{"labels": map[string]string{
			"config.openshift.io/inject-trusted-cabundle": "true",
		}}, nil),
	}
}

// publishCA publishes the CA of a registry in pods that the Config is not for. Its machines still need the CA.
func (o *Operator) publishCA(ctx context.Context) error {
	namespace := o.cfg.Cluster.Pod().Namespace
	if namespace == "" || o.cfg.Registry.CA() == nil {
		return nil
	}
	err := o.applyOne(ctx, configMap(namespace, ownCAName, nil, map[string]string{"ca.crt": string(o.cfg.Registry.CA())}))
	if apierrors.IsForbidden(err) {
		return nil // operator.yaml is optional
	}
	return err
}

// names returns the names at which the registry has a certificate of its own CA.
func (s observedState) names() []string {
	switch {
	case s.set == nil:
		return s.hosts
	case s.service == nil:
		return nil
	}
	host := s.service.name + "." + s.set.Metadata.Namespace + ".svc"
	return []string{address(host, s.service.port), address(host+".cluster.local", s.service.port)}
}

// keyOf returns the key for a host.
func keyOf(host string) string { return naming.CAKey(host) }

// configMap returns a ConfigMap with exactly this data. If data is nil, the ConfigMap keeps the data that others have
// set.
func configMap(namespace, name string, about map[string]any, data map[string]string) object {
	fields := map[string]any{}
	if about != nil {
		fields["metadata"] = about
	}
	if data != nil {
		fields["data"] = data
	}
	return object{kind: configMaps(), namespace: namespace, name: name, fields: fields}
}
