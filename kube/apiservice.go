package kube

import (
	"context"
	"encoding/base64"
	"fmt"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

// TrustService maintains the APIService for image streams until ctx ends. It tells the API server which authority signs
// the registry's certificate for [Cluster.ServiceName], and gives the APIService an owner. ca returns the certificate
// of the authority.
func (c *Cluster) TrustService(ctx context.Context, ca func() ([]byte, error)) {
	c.while(ctx, func(s *checkResult) bool { return s.aggregation != nil }, func(ctx context.Context) {
		isNew := func(err error, last *string) bool {
			before := *last
			*last = text(err)
			return err != nil && *last != before && ctx.Err() == nil
		}
		for unowned, untrusted := "", ""; ctx.Err() == nil; c.lastCheck.Load().wait(ctx) {
			// The owner comes first, so that an APIService that works has one.
			if err := c.ownService(ctx); isNew(err, &unowned) {
				c.cfg.Log.WarnContext(ctx,
					"the APIService for image streams will outlive the registry; apply the manifests of this version", "err", err)
			}
			if err := c.trustService(ctx, ca); isNew(err, &untrusted) {
				c.cfg.Log.WarnContext(ctx, "the API server cannot forward requests for image streams", "err", err)
			}
		}
	})
}

// trustService puts the certificate of the authority into the APIService.
func (c *Cluster) trustService(ctx context.Context, ca func() ([]byte, error)) error {
	cert, err := ca()
	a := c.lastCheck.Load().aggregation
	encoded := base64.StdEncoding.EncodeToString(cert)
	if err != nil || a == nil || a.ca == encoded {
		return err
	}
	return c.patchService(ctx, fmt.Sprintf(`{"spec": {"caBundle": %q, "insecureSkipTLSVerify": null}}`, encoded))
}

// ownService makes a ClusterRoleBinding of this registry the owner of the APIService, so that Kubernetes deletes the
// APIService when the registry is uninstalled. An APIService without a server blocks the deletion of every namespace.
// For that reason the registry's namespace cannot be the owner.
func (c *Cluster) ownService(ctx context.Context) (err error) {
	if a := c.lastCheck.Load().aggregation; a == nil || a.owned {
		return nil
	}
	// The chart names the binding after the namespace, and kustomize does not.
	for _, prefix := range []string{c.Home(), "skerry"} {
		var owner metav1.ObjectMeta
		if owner, err = c.ownBinding(ctx, prefix+":imagestreams"); err == nil {
			return c.patchService(ctx, fmt.Sprintf(`{"metadata": {"ownerReferences": [{
				"apiVersion": "rbac.authorization.k8s.io/v1", "kind": "ClusterRoleBinding", "name": %q, "uid": %q}]}}`,
				owner.Name, owner.UID))
		}
	}
	return err
}

// ownBinding reads a ClusterRoleBinding. It returns an error if the binding belongs to a registry in another namespace.
func (c *Cluster) ownBinding(ctx context.Context, name string) (metav1.ObjectMeta, error) {
	ctx, cancel := context.WithTimeout(ctx, callMax)
	defer cancel()
	var binding struct {
		Metadata metav1.ObjectMeta `json:"metadata"`
		Subjects []Name            `json:"subjects"`
	}
	err := c.client.read(ctx, "/apis/rbac.authorization.k8s.io/v1/clusterrolebindings/"+name, &binding)
	if err == nil && !slices.ContainsFunc(binding.Subjects, func(s Name) bool { return s.Namespace == c.Home() }) {
		err = fmt.Errorf("ClusterRoleBinding %s has no subject in the namespace %s", name, c.Home())
	}
	return binding.Metadata, err
}

// patchService applies a merge patch to the APIService.
func (c *Cluster) patchService(ctx context.Context, patch string) error {
	ctx, cancel := context.WithTimeout(ctx, callMax)
	defer cancel()
	services := Resource{Group: "apiregistration.k8s.io", Version: "v1", Resource: "apiservices"}
	_, err := c.Objects(services).Patch(ctx, imageService, types.MergePatchType, []byte(patch),
		metav1.PatchOptions{FieldManager: Manager})
	return err
}
