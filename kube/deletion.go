package kube

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"path"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
)

// An ObjectPath is the path of one object in the Kubernetes API.
type ObjectPath string

// ServicePath returns the path of a Service.
func ServicePath(name Name) ObjectPath { return ObjectPath(corePath("services", name)) }

// DaemonSetPath returns the path of a DaemonSet.
func DaemonSetPath(name Name) ObjectPath {
	return ObjectPath(path.Join("/apis/apps/v1/namespaces", name.Namespace, "daemonsets", name.Name))
}

// NamespacePath returns the path of a Namespace.
func NamespacePath(name string) ObjectPath { return ObjectPath(path.Join("/api/v1/namespaces", name)) }

type deletableObject struct {
	Metadata struct{ DeletionTimestamp string }
}

// Deleted reports whether an object does not exist, or is being deleted.
func (c *Cluster) Deleted(ctx context.Context, object ObjectPath) (bool, error) {
	var o deletableObject
	err := c.client.read(ctx, string(object), &o)
	if apierrors.IsNotFound(err) {
		return true, nil
	}
	return o.Metadata.DeletionTimestamp != "", err
}

// WatchDeletion calls report if the object exists, and after each change. It returns nil if the API server ends the
// watch. The server checks permissions only at the start, so a watch outlasts the caller's service account.
func (c *Cluster) WatchDeletion(ctx context.Context, object ObjectPath, report func(deleted bool)) error {
	stream, err := c.client.own.Get().AbsPath(path.Dir(string(object))).Param("watch", "true").
		Param("fieldSelector", "metadata.name="+path.Base(string(object))).Stream(ctx)
	if err != nil {
		return fmt.Errorf("watch %s: %w", object, err)
	}
	defer stream.Close()

	events := json.NewDecoder(stream)
	for {
		var event struct {
			Type   string
			Object deletableObject
		}
		err := events.Decode(&event)
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return fmt.Errorf("watch %s: %w", object, err)
		}
		switch event.Type {
		case "ADDED", "MODIFIED":
			report(event.Object.Metadata.DeletionTimestamp != "")
		case "DELETED":
			report(true)
		}
	}
}
