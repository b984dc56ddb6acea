package kubernetes

import (
	"context"

	"skerry.dev/skerry/appliance/objects"
	"skerry.dev/skerry/kube"
	kubeoperator "skerry.dev/skerry/kube/operator"
)

// keepLimits stores the cluster's limit ranges for images. It runs while this node leads.
func (i *Integration) keepLimits(ctx context.Context) error {
	return kubeoperator.FollowLimits(ctx, i.kube, func(ctx context.Context, now map[kube.Name]string) {
		if err := i.storeLimits(ctx, now); err != nil && ctx.Err() == nil {
			i.Log.WarnContext(ctx, "cannot store the limit ranges of the Kubernetes cluster", "err", err)
		}
	})
}

// storeLimits stores what has changed.
func (i *Integration) storeLimits(ctx context.Context, now map[kube.Name]string) error {
	stored, err := objects.ClusterLimitsKind.List(i.Meta.DB)
	if err != nil {
		return err
	}
	for _, r := range stored {
		name := kube.Name{Namespace: r.Namespace, Name: r.Name}
		if doc, there := now[name]; !there {
			err = objects.ClusterLimitsKind.Delete(ctx, i.Meta, r.Namespace, r.Name)
		} else if doc == string(r.Doc) {
			delete(now, name)
		}
		if err != nil {
			return err
		}
	}
	for name, doc := range now {
		if err := objects.ClusterLimitsKind.Put(ctx, i.Meta, name.Namespace, name.Name, []byte(doc)); err != nil {
			return err
		}
	}
	return nil
}
