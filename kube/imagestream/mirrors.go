package imagestream

import (
	"context"
	"encoding/json"
	"fmt"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"skerry.dev/skerry/kube"
)

// MirrorSets returns the objects of the cluster that name mirrors of registries, as JSON: ImageDigestMirrorSets,
// ImageContentSourcePolicies and ImageTagMirrorSets. It skips kinds that the cluster does not have.
func MirrorSets(ctx context.Context, c *kube.Cluster) (docs [][]byte, err error) {
	if err := c.AwaitGroups(ctx); err != nil {
		return nil, err
	}
	for _, kind := range []struct{ group, version, plural string }{
		{"config.openshift.io", "v1", "imagedigestmirrorsets"},
		{"operator.openshift.io", "v1alpha1", "imagecontentsourcepolicies"},
		{"config.openshift.io", "v1", "imagetagmirrorsets"},
	} {
		if !c.Serves(kind.group) {
			continue
		}
		r := kube.Resource{Group: kind.group, Version: kind.version, Resource: kind.plural}
		list, err := c.Objects(r).List(ctx, metav1.ListOptions{})
		if apierrors.IsNotFound(err) {
			continue
		}
		if err != nil {
			return nil, fmt.Errorf("read %s: %w", kind.plural, err)
		}
		for _, o := range list.Items {
			doc, err := json.Marshal(o.Object)
			if err != nil {
				return nil, fmt.Errorf("read %s: %w", kind.plural, err)
			}
			docs = append(docs, doc)
		}
	}
	return docs, nil
}
