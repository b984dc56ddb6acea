package resource

import (
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"skerry.dev/skerry/meta"
)

// LimitRangeKind is the name of the kind LimitRange.
const LimitRangeKind = "LimitRange"

func limitRangeKind() Kind {
	return Kind{
		Name: LimitRangeKind, Version: "v1", Plural: "limitranges", Short: "limitrange", Alias: "limits",
		Many: true, Namespaced: true,
		funcs: kindFuncsOf(kindFuncs[*corev1.LimitRange]{
			fields: limitRangeFields, validate: validateLimitRange,
		}),
	}
}

// OpenShift's types of limits for images, and the resource that only a LimitRange can limit.
const (
	limitImage  = corev1.LimitType("openshift.io/Image")
	limitStream = corev1.LimitType("openshift.io/ImageStream")
	limitImages = corev1.ResourceName("openshift.io/images")
)

const (
	// contactNote is the annotation with the contact for users who need a higher limit.
	contactNote = ownPrefix + "contact"
	// waitingNote is the annotation with the reason why an object without a status is not in force yet.
	waitingNote = ownPrefix + "waiting"
	// StreamsNote is the annotation that marks the stored copy of a LimitRange from a cluster with image streams.
	StreamsNote = ownPrefix + "image-streams"
)

// ReadLimitRange reads a stored object. If several of its items limit one resource, the lowest limit applies.
func ReadLimitRange(doc []byte) (meta.Quota, error) {
	var o corev1.LimitRange
	if err := Unmarshal(doc, &o); err != nil {
		return meta.Quota{}, fmt.Errorf("read stored %s: %w", LimitRangeKind, err)
	}
	q := meta.Quota{Name: o.Name, Namespace: o.Namespace, Contact: o.Annotations[contactNote]}
	for _, item := range o.Spec.Limits {
		lower := func(limit *int64, name corev1.ResourceName) {
			if most, limited := item.Max[name]; limited && (*limit == 0 || most.Value() < *limit) {
				*limit = most.Value()
			}
		}
		if item.Type == limitImage {
			lower(&q.ImageBytes, quotaStorage)
		}
		if item.Type == limitStream {
			lower(&q.RepositoryTags, quotaTags)
			lower(&q.RepositoryImages, limitImages)
		}
	}
	return q, nil
}

// LimitsImages reports whether a LimitRange has a limit for images or repositories.
func LimitsImages(doc []byte) bool {
	q, err := ReadLimitRange(doc)
	return err == nil && max(q.ImageBytes, q.RepositoryTags, q.RepositoryImages) > 0
}

// LimitsStreams reports whether a stored LimitRange has [StreamsNote].
func LimitsStreams(doc []byte) bool {
	var o corev1.LimitRange
	return Unmarshal(doc, &o) == nil && o.Annotations[StreamsNote] == "true"
}

// LimitRangeWithStatus returns a stored document with its status in annotations, because Kubernetes has no status for
// the kind. One annotation lists the items without effect. If waiting is not empty, another has the reason why the
// object is not in force yet.
func LimitRangeWithStatus(doc []byte, waiting string) ([]byte, error) {
	var o corev1.LimitRange
	if err := Unmarshal(doc, &o); err != nil {
		return nil, fmt.Errorf("read stored %s: %w", LimitRangeKind, err)
	}
	var lines []string
	for i, item := range o.Spec.Limits {
		if item.Type != limitImage && item.Type != limitStream {
			lines = append(lines, fmt.Sprintf("spec.limits[%d]: the type %s does not limit images", i, item.Type))
		} else if len(item.Min)+len(item.Default)+len(item.DefaultRequest)+len(item.MaxLimitRequestRatio) > 0 {
			lines = append(lines, fmt.Sprintf("spec.limits[%d]: only max limits images", i))
		}
	}
	for name, text := range map[string]string{notApplicableNote: strings.Join(lines, "\n"), waitingNote: waiting} {
		if text == "" {
			continue
		}
		if o.Annotations == nil {
			o.Annotations = map[string]string{}
		}
		o.Annotations[name] = text
	}
	return encode(o)
}

func limitRangeFields() []Field {
	return slices.Concat(
		fields(Honoured, "", "spec.limits[].", "type max"),
		fields(NotApplicable, "only pods and volumes have it", "spec.limits[].",
			"min default defaultRequest maxLimitRequestRatio"),
	)
}

func validateLimitRange(o *corev1.LimitRange, p *problems) {
	if len(o.Annotations[contactNote]) > 255 {
		p.add("metadata.annotations."+contactNote, "%d bytes: expected 255 at most", len(o.Annotations[contactNote]))
	}
	for i, item := range o.Spec.Limits {
		path := fmt.Sprintf("spec.limits[%d].max.", i)
		if item.Type == limitImage {
			validateAmounts(path, item.Max, p, quotaStorage)
		}
		if item.Type == limitStream {
			validateAmounts(path, item.Max, p, quotaTags, limitImages)
		}
	}
}
