package api

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	"skerry.dev/skerry/appliance/plain/human"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

// PulledImagesStay goes with each advice to prune.
const PulledImagesStay = "An image stays for 90 days after a pull by its digest. Tag images that are pulled less often."

// PrunerRules are the settings of the ImagePruner.
type PrunerRules struct {
	Active           bool   `json:"active"`           // the pruner runs on its schedule
	KeepTagRevisions int    `json:"keepTagRevisions"` // how many revisions of each tag are kept
	KeepYoungerThan  string `json:"keepYoungerThan"`  // younger images are kept; such as 1h0m0s
}

// RulesOf returns the settings of an ImagePruner.
func RulesOf(p resource.Pruner) PrunerRules {
	return PrunerRules{!p.Suspend, p.KeepTagRevisions, p.KeepYoungerThan.String()}
}

// Keeps describes the rules in one sentence.
func (r PrunerRules) Keeps() string {
	revisions := "the current image"
	if r.KeepTagRevisions > 1 {
		revisions = fmt.Sprintf("the last %d images", r.KeepTagRevisions)
	}
	return fmt.Sprintf("The pruner keeps %s of each tag, and images younger than %s.",
		revisions, human.DurationText(r.KeepYoungerThan))
}

// A PrunerPlan is the change that turns on the pruner. The command and the console share it.
type PrunerPlan struct {
	Rules PrunerRules
	// Document is the changed ImagePruner. Applying it fails if the object has changed since the plan was made.
	Document string
}

// PlanPruner returns the plan for the limits in q. The ImagePruner supplies the other settings.
func (c *Client) PlanPruner(ctx context.Context, q PruneRequest) (plan PrunerPlan, err error) {
	k, _ := resource.KindOf(resource.PrunerKind)
	doc, err := c.Object(ctx, k, resource.SingleName)
	if err != nil {
		return plan, err
	}
	p, err := resource.ReadPruner(doc)
	if err != nil {
		return plan, err
	}
	if q.KeepTagRevisions != nil {
		p.KeepTagRevisions = *q.KeepTagRevisions
	}
	if q.KeepYoungerThan != nil {
		p.KeepYoungerThan = *q.KeepYoungerThan
	}
	plan.Rules = RulesOf(p)
	plan.Document, err = enabledPruner(doc, plan.Rules)
	return plan, err
}

// enabledPruner returns an ImagePruner with these limits that is not suspended. All other fields stay.
func enabledPruner(doc []byte, rules PrunerRules) (string, error) {
	o := struct {
		APIVersion string          `json:"apiVersion"`
		Kind       string          `json:"kind"`
		Metadata   json.RawMessage `json:"metadata"`
		Spec       map[string]any  `json:"spec"`
	}{}
	if err := json.Unmarshal(doc, &o); err != nil {
		return "", fmt.Errorf("read the ImagePruner: %w", err)
	}
	if o.Spec == nil {
		o.Spec = map[string]any{}
	}
	o.Spec["suspend"] = false
	o.Spec["keepTagRevisions"] = rules.KeepTagRevisions
	o.Spec["keepYoungerThanDuration"] = rules.KeepYoungerThan
	changed, err := json.Marshal(o)
	return string(changed), err
}

// PreviewPruner returns what the pruner will delete, or why the plan cannot be applied. The result includes young
// images, because a later run deletes them.
func (c *Client) PreviewPruner(ctx context.Context, plan PrunerPlan) (meta.PruneReport, error) {
	if _, err := c.ApplyObject(ctx, ApplyRequest{Document: plan.Document, DryRun: true}); err != nil {
		return meta.PruneReport{}, err
	}
	r, err := c.Prune(ctx, PruneRequest{
		DryRun: true, KeepTagRevisions: &plan.Rules.KeepTagRevisions, KeepYoungerThan: new(time.Duration),
	})
	if err == nil && len(r.Problems) > 0 {
		err = fmt.Errorf("the preview is incomplete, because %s cannot be read; run skerry check", r.Problems[0].Where)
	}
	return r, err
}
