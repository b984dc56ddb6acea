package main

import (
	"fmt"

	imagev1 "github.com/openshift/api/image/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/sets"
	listers "k8s.io/client-go/listers/core/v1"
)

// limits enforces the LimitRanges and the ResourceQuotas of streams.
type limits struct {
	ranges listers.LimitRangeLister
	quotas listers.ResourceQuotaLister
}

// usage returns what a LimitRange counts: the sources in the spec, and the images in the status.
func usage(s *imagev1.ImageStream) map[corev1.ResourceName]sets.Set[string] {
	sources, images := sets.New[string](), sets.New[string]()
	for _, t := range s.Spec.Tags {
		if t.From != nil {
			sources.Insert(t.From.Namespace + "/" + t.From.Name)
		}
	}
	for _, t := range s.Status.Tags {
		for _, item := range t.Items {
			images.Insert(item.Image)
		}
	}
	return map[corev1.ResourceName]sets.Set[string]{
		imagev1.ResourceImageStreamTags: sources, imagev1.ResourceImageStreamImages: images,
	}
}

// exceeded returns an error if a change adds something to a stream that is then above a limit.
func (l limits) exceeded(before, after *imagev1.ImageStream) error {
	ranges, err := l.ranges.LimitRanges(after.Namespace).List(labels.Everything())
	if len(ranges) == 0 {
		return err
	}
	had, has := usage(before), usage(after)
	for _, r := range ranges {
		for _, item := range r.Spec.Limits {
			for name, most := range item.Max {
				if int64(has[name].Len()) > most.Value() && !had[name].IsSuperset(has[name]) {
					return fmt.Errorf("requested usage of %s exceeds the maximum limit per %s", name, item.Type)
				}
			}
		}
	}
	return nil
}

// mayCreate returns an error if the status of a quota has no room for another stream. Nothing updates that status.
func (l limits) mayCreate(s *imagev1.ImageStream) error {
	quotas, err := l.quotas.ResourceQuotas(s.Namespace).List(labels.Everything())
	for _, q := range quotas {
		hard, limited := q.Status.Hard[imagev1.ResourceImageStreams]
		if limited && hard.Cmp(q.Status.Used[imagev1.ResourceImageStreams]) <= 0 {
			return apierrors.NewForbidden(imagev1.Resource("imagestreams"), s.Name, fmt.Errorf("exceeded quota: %s", q.Name))
		}
	}
	return err
}
