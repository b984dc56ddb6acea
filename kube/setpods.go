package kube

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"sync"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// HoldLabel is the label with which a pod makes drains and updates wait.
const HoldLabel = "skerry.dev/hold"

// watchAgain is the pause after a watch of [Cluster.WatchSet] has ended.
const watchAgain = 5 * time.Second

// A SetPod is a pod of a [Set].
type SetPod struct {
	Name, UID string
	IP        string // empty until the pod has an address
	Machine   string // empty until the pod is scheduled
	Hold      string // the value of HoldLabel

	Ready         bool
	Terminating   bool
	Unschedulable bool
	Outdated      bool // a rolling update has yet to replace the pod
}

func podsResource() Resource { return Resource{Version: "v1", Resource: "pods"} }

// Pod returns the pod with this name, or the zero SetPod if there is none.
func (s *Set) Pod(name string) SetPod {
	for _, p := range s.Pods {
		if p.Name == name {
			return p
		}
	}
	return SetPod{}
}

// readPods adds the pods to s.
func (c *Cluster) readPods(ctx context.Context, s *Set) error {
	type condition struct{ Type, Status string }
	var list struct {
		Items []struct {
			Metadata metav1.ObjectMeta
			Spec     struct{ NodeName string }
			Status   struct {
				Phase, PodIP string
				Conditions   []condition
			}
		}
	}
	raw, err := c.client.own.Get().AbsPath("/api/v1/namespaces/"+s.Namespace+"/pods").
		Param("labelSelector", s.selector).DoRaw(ctx)
	if err == nil {
		err = json.Unmarshal(raw, &list)
	}
	if err != nil {
		return fmt.Errorf("list the pods of StatefulSet %s: %w", s.Name, err)
	}
	for _, p := range list.Items {
		ended := p.Status.Phase == "Failed" || p.Status.Phase == "Succeeded" // another pod may have the address now
		number, ours := s.Number(p.Metadata.Name)
		if !ours || ended {
			continue
		}
		rolls := s.revision != "" && number >= s.Start+s.partition
		s.Pods = append(s.Pods, SetPod{
			Name: p.Metadata.Name, UID: string(p.Metadata.UID), IP: p.Status.PodIP, Machine: p.Spec.NodeName,
			Hold:          p.Metadata.Labels[HoldLabel],
			Ready:         slices.Contains(p.Status.Conditions, condition{"Ready", "True"}),
			Terminating:   p.Metadata.DeletionTimestamp != nil,
			Unschedulable: slices.Contains(p.Status.Conditions, condition{"PodScheduled", "False"}),
			Outdated:      rolls && p.Metadata.Labels["controller-revision-hash"] != s.revision,
		})
	}
	return nil
}

// WatchSet calls changed whenever s or one of its pods may have changed, until ctx ends. changed must be safe for
// concurrent use. If the API server refuses a watch, changed is called every few seconds.
func (c *Cluster) WatchSet(ctx context.Context, s *Set, changed func()) {
	follow := func(r Resource, only metav1.ListOptions) {
		only.ResourceVersion = "0" // from any point, because the caller reads the objects itself
		for ; ctx.Err() == nil; c.pause(ctx, watchAgain) {
			if w, err := c.Objects(r).Namespace(s.Namespace).Watch(ctx, only); err == nil {
				for range w.ResultChan() {
					changed()
				}
				w.Stop()
			}
			changed()
		}
	}
	var pods sync.WaitGroup
	pods.Go(func() { follow(podsResource(), metav1.ListOptions{LabelSelector: s.selector}) })
	follow(Resource{Group: "apps", Version: "v1", Resource: "statefulsets"},
		metav1.ListOptions{FieldSelector: "metadata.name=" + s.Name})
	pods.Wait()
}

// HoldPod sets [HoldLabel] of this pod. An empty value removes the label.
func (c *Cluster) HoldPod(ctx context.Context, value string) error {
	encoded := "null"
	if value != "" {
		encoded = fmt.Sprintf("%q", value)
	}
	patch := fmt.Appendf(nil, `{"metadata": {"labels": {%q: %s}}}`, HoldLabel, encoded)
	if err := c.Merge(ctx, podsResource(), c.Pod(), patch); err != nil {
		return fmt.Errorf("label pod %s: %w", c.Pod().Name, err)
	}
	return nil
}

// DeletePod deletes a pod in the namespace of this pod. It returns nil if p is already gone, or was replaced.
func (c *Cluster) DeletePod(ctx context.Context, p SetPod) error {
	only := metav1.DeleteOptions{Preconditions: metav1.NewUIDPreconditions(p.UID)}
	err := c.Objects(podsResource()).Namespace(c.at.namespace).Delete(ctx, p.Name, only)
	if err != nil && !apierrors.IsNotFound(err) && !apierrors.IsConflict(err) {
		return fmt.Errorf("delete pod %s: %w", p.Name, err)
	}
	return nil
}
