package kube

import (
	"context"
	"fmt"
	"net/url"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/watch"
)

// Deleted reports whether an object does not exist, or is being deleted. That includes the deletion of its namespace,
// in which Kubernetes stops the pods first.
func (c *Cluster) Deleted(ctx context.Context, r Resource, name Name) (bool, error) {
	object, err := c.Objects(r).Namespace(name.Namespace).Get(ctx, name.Name, metav1.GetOptions{})
	switch {
	case apierrors.IsNotFound(err) && !apierrors.IsUnexpectedServerError(err): // a proxy may answer 404 in an outage
		return true, nil
	case err != nil:
		return false, fmt.Errorf("get %s/%s: %w", r.Resource, name.Name, err)
	case object.GetDeletionTimestamp() != nil:
		return true, nil
	}
	var namespace metav1.PartialObjectMetadata
	err = c.client.read(ctx, "/api/v1/namespaces/"+url.PathEscape(name.Namespace), &namespace)
	return namespace.DeletionTimestamp != nil, err
}

// WatchDeletion calls report if the object exists, and after each change. It returns nil if the API server ends the
// watch. The server checks permissions only at the start, so a watch outlasts the caller's service account.
func (c *Cluster) WatchDeletion(ctx context.Context, r Resource, name Name, report func(deleted bool)) error {
	// Without a version, the API server waits until its cache is current, which times out with an older etcd.
	only := metav1.ListOptions{FieldSelector: "metadata.name=" + name.Name, ResourceVersion: "0"}
	events, err := c.Objects(r).Namespace(name.Namespace).Watch(ctx, only)
	if err != nil {
		return fmt.Errorf("watch %s/%s: %w", r.Resource, name.Name, err)
	}
	defer events.Stop()

	for event := range events.ResultChan() {
		if event.Type == watch.Error {
			return fmt.Errorf("watch %s/%s: %w", r.Resource, name.Name, apierrors.FromObject(event.Object))
		}
		if object, is := event.Object.(metav1.Object); is {
			report(event.Type == watch.Deleted || object.GetDeletionTimestamp() != nil)
		}
	}
	return nil
}
