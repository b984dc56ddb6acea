package trigger

import (
	"context"

	"skerry.dev/skerry/kube"
)

// reportProblem reports a problem with a workload as an event, which kubectl describe shows, and in the log. The same
// problem updates the existing event.
func (r *round) reportProblem(ctx context.Context, k key, w workload, text string) error {
	r.Log.WarnContext(ctx, "workload does not follow its tags",
		"kind", k.name, "workload", k.object.String(), "err", text)
	return r.Cluster.Warn(ctx, kube.Event{
		APIVersion: k.GroupVersion().String(), Kind: k.name, UID: w.uid, Object: k.object,
		Reason: "ImageTriggerFailed", Message: text, Topic: text,
	})
}
