package trigger

import (
	"context"

	"skerry.dev/skerry/kube"
)

// reportProblem reports a problem with a workload as an event, which kubectl describe shows, and in the log. The same
// problem updates the existing event.
func (r *controllerRun) reportProblem(ctx context.Context, k workloadKey, w workload, text string) error {
	r.logProblem(ctx, k, text)
	return r.createEvent(ctx, k, w, text)
}

func (r *controllerRun) logProblem(ctx context.Context, k workloadKey, text string) {
	r.Log.WarnContext(ctx, "workload does not follow its tags",
		"kind", k.name, "workload", k.object.String(), "err", text)
}

func (r *controllerRun) createEvent(ctx context.Context, k workloadKey, w workload, text string) error {
	return r.Cluster.Warn(ctx, kube.Event{
		APIVersion: k.GroupVersion().String(), Kind: k.name, UID: w.uid, Object: k.object,
		Reason: "ImageTriggerFailed", Message: text, Topic: text,
	})
}
