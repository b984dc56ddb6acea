package operator

import (
	"context"
	"fmt"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	"skerry.dev/skerry/kube"
	"skerry.dev/skerry/kube/resource"
)

// prunerJob is the CronJob of packaging/openshift, which prunes Images and the history of image streams.
const prunerJob = "image-pruner"

// followPruner copies spec.suspend of the ImagePruner to the CronJob. It resumes the CronJob only if the ImagePruner is
// in force. A failure is logged once, and stays out of the status, for which updates of OpenShift wait.
func (o *Operator) followPruner(ctx context.Context, pruner *unstructured.Unstructured, inForce bool) {
	if pruner == nil || o.cfg.Cluster.Home() != resource.SecretNamespace { // other installations have no such CronJob
		return
	}
	suspend, _, _ := unstructured.NestedBool(pruner.Object, "spec", "suspend")
	if !suspend && !inForce {
		return
	}
	err := o.suspendJob(ctx, suspend)
	if err == nil {
		o.prunerWarning = ""
		return
	}
	if apierrors.IsForbidden(err) {
		err = fmt.Errorf("%w; apply packaging/openshift again", err)
	}
	if warning := fmt.Sprint(suspend, err); warning != o.prunerWarning && ctx.Err() == nil {
		o.prunerWarning = warning
		o.cfg.Log.WarnContext(ctx, "cannot suspend or resume the pruner's CronJob", "suspend", suspend, "err", err)
	}
}

// suspendJob sets spec.suspend of the CronJob. It skips a CronJob without our label, because OpenShift's own has the
// same name and deletes images that pods run.
func (o *Operator) suspendJob(ctx context.Context, suspend bool) error {
	job, err := o.get(ctx, cronJobs(), resource.SecretNamespace, prunerJob)
	if err != nil || job == nil || job.GetLabels()["app.kubernetes.io/part-of"] != "skerry" {
		return err
	}
	if now, _, _ := unstructured.NestedBool(job.Object, "spec", "suspend"); now == suspend {
		return nil
	}
	patch := fmt.Appendf(nil, `{"spec": {"suspend": %t}}`, suspend)
	_, err = o.objects(cronJobs(), resource.SecretNamespace).Patch(ctx, prunerJob, types.MergePatchType, patch,
		metav1.PatchOptions{FieldManager: kube.Manager})
	if err != nil {
		return fmt.Errorf("change CronJob %s/%s: %w", resource.SecretNamespace, prunerJob, err)
	}
	return nil
}
