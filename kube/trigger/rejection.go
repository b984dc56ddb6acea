package trigger

import (
	"context"
	"fmt"
	"sync"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"skerry.dev/skerry/appliance/plain/human"
	"skerry.dev/skerry/kube"
)

const (
	// A missing permission is checked again after recheckLeast. With many rejected workloads the pause is recheckEach for
	// each of them, so that the checks do not delay the other workloads.
	recheckLeast = 30 * time.Second
	recheckEach  = time.Second
	// eventEvery is how often the event of a rejection is renewed. By default, the API server keeps it for an hour.
	eventEvery = 30 * time.Minute
)

// rejections has the workloads that are outdated because the API server rejects their update.
type rejections struct {
	mu  sync.Mutex // guards all
	all map[workloadKey]rejection
}

type rejection struct {
	text     string
	denied   bool      // the registry lacks the permission
	reported time.Time // of the last event; zero if there is none
}

func (r *rejections) get(k workloadKey) rejection {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.all[k]
}

// put returns the number of rejected workloads.
func (r *rejections) put(k workloadKey, now rejection) int {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.all[k] = now
	return len(r.all)
}

func (r *rejections) forget(k workloadKey) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.all, k)
}

// err describes the first workload by name, and counts the others. It returns nil if there is none.
func (r *rejections) err() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	var first, text string
	for k, one := range r.all {
		if name := k.name + " " + k.object.String(); first == "" || name < first {
			first, text = name, one.text
		}
	}
	if first == "" {
		return nil
	}
	if len(r.all) > 1 {
		first += " (" + human.More(len(r.all)-1) + ")"
	}
	return fmt.Errorf("%s: %.1000s", first, text) // an admission webhook can send any text
}

// rejected handles an update that the API server has rejected. It returns cause if the queue should repeat the update.
func (r *controllerRun) rejected(ctx context.Context, k workloadKey, w workload, cause error) error {
	if apierrors.IsForbidden(cause) && r.lacksPermission(ctx, k) { // admission control also responds with 403
		r.recordRejection(ctx, k, w, rejection{denied: true, text: "the registry has no permission for triggers in " +
			"namespace " + k.object.Namespace + "; add the namespace to the chart value triggers, bind the ClusterRole " +
			"of triggers.yaml there, or remove the annotation " + annotationKey})
		return nil
	}
	r.recordRejection(ctx, k, w, rejection{text: "its image cannot be changed: " + cause.Error()})
	return cause
}

// recordRejection logs a rejection once, keeps its event alive, and schedules the next check of a missing permission.
func (r *controllerRun) recordRejection(ctx context.Context, k workloadKey, w workload, now rejection) {
	if last := r.rejections.get(k); last.text == now.text {
		now.reported = last.reported
	} else {
		r.logProblem(ctx, k, now.text)
	}
	if time.Since(now.reported) >= eventEvery && r.createEvent(ctx, k, w, now.text) == nil {
		now.reported = time.Now()
	}
	n := r.rejections.put(k, now)
	if now.denied {
		r.queue.AddAfter(k, max(recheckLeast, time.Duration(n)*recheckEach))
	}
}

// lacksPermission reports whether the API server confirms that the registry may not patch a workload.
func (r *controllerRun) lacksPermission(ctx context.Context, k workloadKey) bool {
	reviews := kube.Resource{Group: "authorization.k8s.io", Version: "v1", Resource: "selfsubjectaccessreviews"}
	review, err := r.Cluster.Objects(reviews).Create(ctx, &unstructured.Unstructured{Object: map[string]any{
		"apiVersion": reviews.GroupVersion().String(), "kind": "SelfSubjectAccessReview",
		"spec": map[string]any{"resourceAttributes": map[string]any{
			"verb": "patch", "group": k.Group, "resource": k.Resource.Resource,
			"namespace": k.object.Namespace, "name": k.object.Name,
		}},
	}}, metav1.CreateOptions{})
	if err != nil {
		return false // the patch decides
	}
	allowed, found, _ := unstructured.NestedBool(review.Object, "status", "allowed")
	return found && !allowed
}
