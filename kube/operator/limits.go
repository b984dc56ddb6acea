package operator

import (
	"context"
	"encoding/json"
	"maps"
	"time"

	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"skerry.dev/skerry/kube"
	"skerry.dev/skerry/kube/resource"
)

// limitsEvery is the interval at which [FollowLimits] reports the objects.
const limitsEvery = 5 * time.Second

// FollowLimits reports the LimitRange objects of the cluster that limit images, as JSON, every few seconds until ctx
// ends. With them, the registry refuses a push that the image stream would refuse later. FollowLimits reports nothing
// before it knows all objects.
func FollowLimits(ctx context.Context, c *kube.Cluster, report func(context.Context, map[kube.Name]string)) error {
	ranges := kube.NewInformer(c, kube.Resource{Version: "v1", Resource: "limitranges"}, limitsOf, nil).
		Only(func(l storedLimits) bool { return l.ofRepositories != "" })
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error { return ranges.Run(ctx) })
	g.Go(func() error {
		tick := time.NewTicker(limitsEvery)
		defer tick.Stop()
		for {
			select {
			case <-ctx.Done():
				return nil
			case <-tick.C:
			}
			if known, _ := ranges.Known(); known && (c.Serves(kube.StreamsGroup) || c.Lacks(kube.StreamsGroup)) {
				report(ctx, documents(ranges.All(), c.Serves(kube.StreamsGroup)))
			}
		}
	})
	return g.Wait()
}

// storedLimits are the two stored forms of a LimitRange. The form tells every node what the limits count, even in an
// outage.
type storedLimits struct{ ofRepositories, ofStreams string }

func limitsOf(o *unstructured.Unstructured) storedLimits {
	return storedLimits{imageLimits(o, nil), imageLimits(o, map[string]string{resource.StreamsNote: "true"})}
}

// documents returns the forms for a cluster with or without image streams.
func documents(all map[kube.Name]storedLimits, streams bool) map[kube.Name]string {
	docs := make(map[kube.Name]string, len(all))
	for name, l := range all {
		docs[name] = l.ofRepositories
		if streams {
			docs[name] = l.ofStreams
		}
	}
	return docs
}

// imageLimits returns a LimitRange as JSON, without what does not matter here. It returns "" if the object does not
// limit images, or if a limit is not valid. notes are further annotations.
func imageLimits(o *unstructured.Unstructured, notes map[string]string) string {
	annotations := map[string]string{}
	maps.Copy(annotations, o.GetAnnotations())
	delete(annotations, corev1.LastAppliedConfigAnnotation)
	delete(annotations, resource.StreamsNote)
	maps.Copy(annotations, notes)
	short := unstructured.Unstructured{Object: map[string]any{
		"apiVersion": "v1", "kind": resource.LimitRangeKind, "spec": o.Object["spec"],
	}}
	short.SetName(o.GetName())
	short.SetNamespace(o.GetNamespace())
	if len(annotations) > 0 {
		short.SetAnnotations(annotations)
	}
	doc, err := json.Marshal(short.Object)
	if err == nil {
		_, err = resource.Decode(doc)
	}
	if err != nil || !resource.LimitsImages(doc) {
		return ""
	}
	return string(doc)
}
