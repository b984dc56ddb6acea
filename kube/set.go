package kube

import (
	"context"
	"fmt"
	"net/url"
	"strconv"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

// ReplicasNote is the annotation of a StatefulSet whose number of pods comes from the values of the Helm chart.
const ReplicasNote = "skerry.dev/replicas"

// A Set is the StatefulSet of this pod, with its pods.
type Set struct {
	Namespace, Name string
	Service         string // the headless Service that gives the pods their host names
	Replicas        int
	Start           int // the number of the first pod
	// Fresh is true if the set has one pod by default, and was not changed since its creation.
	Fresh bool
	Own   string // the name of this pod
	Pods  []SetPod

	Annotations map[string]string
	Deleted     bool

	selector  string   // of the pods
	revision  string   // that a rolling update leads to; empty with the strategy OnDelete
	partition int      // the number of pods that a rolling update leaves out
	version   string   // of the object
	claims    []string // the names of the templates for volume claims
}

// OwnSet reads the StatefulSet of this pod. It returns [ErrNoPod] if this process does not run in a pod.
func (c *Cluster) OwnSet(ctx context.Context) (*Set, error) {
	own := c.Pod()
	at := strings.LastIndex(own.Name, "-")
	if at < 0 {
		return nil, ErrNoPod
	}
	s := &Set{Namespace: own.Namespace, Name: own.Name[:at], Own: own.Name}
	if err := c.readSet(ctx, s); err != nil {
		return nil, err
	}
	return s, nil
}

// readSet completes s, which has its names.
func (c *Cluster) readSet(ctx context.Context, s *Set) error {
	var found struct {
		Metadata metav1.ObjectMeta
		Spec     struct {
			Replicas             int
			Ordinals             struct{ Start int }
			ServiceName          string
			Selector             metav1.LabelSelector
			VolumeClaimTemplates []struct{ Metadata struct{ Name string } }
			UpdateStrategy       struct {
				Type          string
				RollingUpdate struct{ Partition int }
			}
		}
		Status struct{ UpdateRevision string }
	}
	if err := c.client.read(ctx, s.path(), &found); err != nil {
		return err
	}
	s.Service = found.Spec.ServiceName
	s.Replicas = found.Spec.Replicas
	s.Start = found.Spec.Ordinals.Start
	s.version = found.Metadata.ResourceVersion
	s.Fresh = found.Metadata.Generation == 1 && s.Replicas == 1 && found.Metadata.Annotations[ReplicasNote] == ""
	for _, t := range found.Spec.VolumeClaimTemplates {
		s.claims = append(s.claims, t.Metadata.Name)
	}
	s.Annotations = found.Metadata.Annotations
	s.Deleted = found.Metadata.DeletionTimestamp != nil
	s.selector = metav1.FormatLabelSelector(&found.Spec.Selector)
	if found.Spec.UpdateStrategy.Type != "OnDelete" {
		s.revision = found.Status.UpdateRevision
		s.partition = found.Spec.UpdateStrategy.RollingUpdate.Partition
	}
	return c.readPods(ctx, s)
}

func (s *Set) path() string {
	return "/apis/apps/v1/namespaces/" + s.Namespace + "/statefulsets/" + url.PathEscape(s.Name)
}

// Number returns the number of a pod. ours is false if no pod of s can have this name.
func (s *Set) Number(pod string) (number int, ours bool) {
	suffix, ours := strings.CutPrefix(pod, s.Name+"-")
	number, err := strconv.Atoi(suffix)
	return number, ours && err == nil && number >= s.Start
}

// Wanted returns the names of the pods that s should have, by rising number.
func (s *Set) Wanted() (names []string) {
	for i := range s.Replicas {
		names = append(names, s.Name+"-"+strconv.Itoa(s.Start+i))
	}
	return names
}

// Lookup returns the addresses that the DNS of the cluster has for the name of a pod, or for the name of the headless
// Service. It returns nil for other names, and if s is nil.
func (s *Set) Lookup(host string) (ips []string) {
	if s == nil {
		return nil
	}
	for _, p := range s.Pods {
		service := strings.TrimPrefix(host, p.Name+".")
		full := s.Service + "." + s.Namespace
		if p.IP != "" && (service == s.Service || service == full || strings.HasPrefix(service+".", full+".svc.")) {
			ips = append(ips, p.IP)
		}
	}
	return ips
}

// Resume scales s up to pods whose volume claims exist already. It returns an error if a claim is missing, or if the
// StatefulSet has changed since s was read.
func (c *Cluster) Resume(ctx context.Context, s *Set, replicas int) error {
	if len(s.claims) == 0 {
		return fmt.Errorf("StatefulSet %s has no volume claims", s.Name)
	}
	for number := s.Start + s.Replicas; number < s.Start+replicas; number++ {
		for _, template := range s.claims {
			name := fmt.Sprintf("%s-%s-%d", template, s.Name, number)
			var claim metav1.PartialObjectMetadata
			err := c.client.read(ctx, "/api/v1/namespaces/"+s.Namespace+"/persistentvolumeclaims/"+name, &claim)
			if err != nil {
				return fmt.Errorf("find the volume claim %s: %w", name, err)
			}
			if claim.DeletionTimestamp != nil {
				return fmt.Errorf("the volume claim %s is being deleted", name)
			}
		}
	}
	// The manager is not that of the operator, so the operator treats the change like kubectl scale.
	patch := fmt.Appendf(nil, `{"metadata": {"resourceVersion": %q}, "spec": {"replicas": %d}}`, s.version, replicas)
	_, err := c.client.own.Patch(types.MergePatchType).AbsPath(s.path()).Param("fieldManager", Manager+"-resume").
		Body(patch).DoRaw(ctx)
	if err != nil {
		return fmt.Errorf("scale StatefulSet %s: %w", s.Name, err)
	}
	return nil
}
