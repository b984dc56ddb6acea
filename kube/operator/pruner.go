package operator

import (
	"context"
	"encoding/json"
	"fmt"
	"reflect"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	"skerry.dev/skerry/kube"
	"skerry.dev/skerry/kube/resource"
)

// prunerJob is the CronJob of packaging/openshift/override, which prunes Images and the history of image streams.
const prunerJob = "image-pruner"

// prunerRemedy restores the CronJob and the permission to change it. A sync with pruning deletes both if an
// installation lacks the component.
const prunerRemedy = "apply packaging/openshift again, with the component packaging/openshift/override"

// followPruner makes the CronJob follow the ImagePruner. It resumes the CronJob only if the ImagePruner is in force. A
// failure is a problem in the status. It changes no condition, because updates of OpenShift wait for those.
func (o *Operator) followPruner(ctx context.Context, pruner *unstructured.Unstructured, inForce bool) {
	ownsJob := o.cfg.Cluster.Home() == resource.SecretNamespace && !o.shared
	if pruner == nil || !ownsJob {
		o.prunerWarning = ""
		return
	}
	suspend, _, _ := unstructured.NestedBool(pruner.Object, "spec", "suspend")
	err := o.updateJob(ctx, pruner, suspend, inForce)
	if apierrors.IsConflict(err) {
		o.outdated = true
		return
	}
	if err == nil {
		o.prunerWarning = ""
		return
	}
	if apierrors.IsForbidden(err) {
		err = fmt.Errorf("%w; %s", err, prunerRemedy)
	}
	if warning := err.Error(); warning != o.prunerWarning && ctx.Err() == nil {
		o.prunerWarning = warning
		o.cfg.Log.WarnContext(ctx, "cannot suspend or resume the pruner's CronJob", "suspend", suspend, "err", err)
	}
}

// updateJob raises the numbers of the CronJob and sets spec.suspend, in one request. It suspends a job whose numbers it
// cannot verify. It skips a CronJob without our label, because OpenShift's own has the same name.
func (o *Operator) updateJob(ctx context.Context, pruner *unstructured.Unstructured, suspend, inForce bool) error {
	job, err := o.get(ctx, cronJobs(), resource.SecretNamespace, prunerJob)
	switch {
	case err != nil:
		return err
	case job == nil:
		return fmt.Errorf("the CronJob %s is missing, so the history of image streams grows; %s", prunerJob, prunerRemedy)
	case job.GetLabels()["app.kubernetes.io/part-of"] != "skerry":
		return nil
	}
	path := []string{"spec", "jobTemplate", "spec", "template", "spec", "containers"}
	before, _, _ := unstructured.NestedSlice(job.Object, path...)
	containers, _, _ := unstructured.NestedSlice(job.Object, path...)
	unverified := raiseContainers(containers, pruner)
	if unverified != nil {
		unverified = fmt.Errorf("the CronJob is suspended, because it may prune too much: %w", unverified)
	}
	suspended, _, _ := unstructured.NestedBool(job.Object, "spec", "suspend")
	suspend = suspend || unverified != nil || suspended && !inForce
	if suspend == suspended && reflect.DeepEqual(before, containers) {
		return unverified
	}
	change := map[string]any{
		"metadata": map[string]any{"resourceVersion": job.GetResourceVersion()}, "spec": map[string]any{"suspend": suspend},
	}
	if err := unstructured.SetNestedSlice(change, containers, path...); err != nil {
		return err
	}
	patch, err := json.Marshal(change)
	if err != nil {
		return err
	}
	_, err = o.objects(cronJobs(), resource.SecretNamespace).Patch(ctx, prunerJob, types.MergePatchType, patch,
		metav1.PatchOptions{FieldManager: kube.Manager})
	if err != nil {
		return fmt.Errorf("change CronJob %s/%s: %w", resource.SecretNamespace, prunerJob, err)
	}
	return unverified
}
