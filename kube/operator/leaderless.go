package operator

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	"skerry.dev/skerry/kube"
	"skerry.dev/skerry/kube/resource"
)

// A node without a leader cannot tell whether the other nodes are down, or have a leader that it cannot reach. So it
// asks through the API server (ADR 72). It sets questionNote on the Config. The node that writes the status answers by
// removing the annotation. If the annotation stays, the asking node removes it and writes the status itself.
const (
	questionNote = "skerry.dev/status-wanted"

	leaderlessEvery = 5 * time.Second // the time between two rounds of a node without a leader
	answerRounds    = 3               // the number of rounds for which a question must stay
	quietRounds     = 4               // the number of rounds without a new question after an answer
	warnRounds      = 120             // the number of rounds after which the event is repeated, because events expire
)

// A leaderlessReporter writes the status while its node has no leader, unless another node does. Only one goroutine
// uses it.
type leaderlessReporter struct {
	*Operator
	question string // the value of questionNote in the last round
	waited   int    // the number of rounds since that value appeared
	quiet    int    // the number of rounds until the next question
	status   any    // ownPart as this node left it in the last round; nil if this node is not the writer
	warnIn   int    // the number of rounds until the event is repeated
}

// ReportLeaderless writes the health of the registry into the status of the Config while leaderless returns true, and
// no other node writes the status. Every node must run it. It returns nil when ctx ends.
func ReportLeaderless(ctx context.Context, cfg Config, leaderless func() bool) error {
	ticks := time.NewTicker(leaderlessEvery)
	defer ticks.Stop()
	for d, logged := (leaderlessReporter{Operator: New(cfg)}), ""; ; {
		select {
		case <-ctx.Done():
			return nil
		case <-ticks.C:
		}
		if !leaderless() {
			d, logged = leaderlessReporter{Operator: d.Operator}, ""
			continue
		}
		err, back := d.round(ctx), notManagedError("")
		expected := errors.As(err, &back) || errors.Is(err, kube.ErrUnavailable) || apierrors.IsConflict(err)
		if err != nil && !expected && err.Error() != logged && ctx.Err() == nil {
			logged = err.Error()
			cfg.Log.WarnContext(ctx, "cannot report the missing leader to Kubernetes", "err", err)
		}
	}
}

// round asks, waits or writes.
func (r *leaderlessReporter) round(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, lookMax)
	defer cancel()
	config, err := r.checkManaged(ctx)
	if err != nil || config == nil || r.migration.Standby() {
		return err
	}
	return r.step(ctx, config)
}

// step is a round with a Config that is for this registry.
func (r *leaderlessReporter) step(ctx context.Context, config *unstructured.Unstructured) (err error) {
	if r.status != nil && !reflect.DeepEqual(r.status, r.ownPart(config)) { // another node writes now
		*r = leaderlessReporter{Operator: r.Operator, quiet: quietRounds}
	}
	if r.status == nil {
		if unanswered, err := r.ask(ctx, config); err != nil || !unanswered {
			return err
		}
	}
	if config, err = r.answer(ctx, config); err != nil { // if several nodes have waited, only one succeeds
		return err
	}
	now, err := r.tellHealth(ctx, config)
	if now == nil {
		return err
	}
	changed := !reflect.DeepEqual(r.status, r.ownPart(now))
	r.status = r.ownPart(now)
	if r.warnIn--; changed || r.warnIn <= 0 {
		if err := r.warn(ctx, config); err != nil {
			r.warnIn = 0
			return err
		}
		r.warnIn = warnRounds
	}
	return err
}

// ownPart returns the part of a Config's status that only the registry's nodes write.
func (o *Operator) ownPart(config *unstructured.Unstructured) any {
	if o.shared {
		return ownConditionOf(config)
	}
	return config.Object["status"]
}

// ask sets questionNote if that is due. It reports whether a question, of any node, has had no answer for long enough.
func (r *leaderlessReporter) ask(ctx context.Context, config *unstructured.Unstructured) (unanswered bool, err error) {
	switch question := config.GetAnnotations()[questionNote]; {
	case question != "" && question == r.question:
		r.waited++
	case question != "":
		r.question, r.waited = question, 0
	case r.question != "":
		r.question = ""
		r.waited = 0
		r.quiet = quietRounds
	case r.quiet > 0:
		r.quiet--
	default:
		question = "after " + config.GetResourceVersion() // differs from all earlier questions
		if _, err := r.setQuestion(ctx, config, fmt.Sprintf("%q", question)); err != nil {
			return false, err
		}
		r.question = question
	}
	return r.waited >= answerRounds, nil
}

// answer removes questionNote, and returns the Config without it. It fails with a conflict if the Config has changed.
func (o *Operator) answer(ctx context.Context, config *unstructured.Unstructured) (*unstructured.Unstructured, error) {
	if !asks(config) {
		return config, nil
	}
	return o.setQuestion(ctx, config, "null")
}

// asks reports whether a Config has questionNote. config may be nil.
func asks(config *unstructured.Unstructured) bool {
	return config != nil && config.GetAnnotations()[questionNote] != ""
}

// setQuestion sets questionNote to a value in JSON, unless the Config has changed.
func (o *Operator) setQuestion(
	ctx context.Context, config *unstructured.Unstructured, value string,
) (*unstructured.Unstructured, error) {
	patch := fmt.Appendf(nil, `{"metadata": {"resourceVersion": %q, "annotations": {%q: %s}}}`,
		config.GetResourceVersion(), questionNote, value)
	now, err := o.objects(configs(), "").Patch(ctx, resource.SingleName, types.MergePatchType, patch,
		metav1.PatchOptions{FieldManager: kube.Manager})
	if err != nil {
		return nil, fmt.Errorf("change annotation %s: %w", questionNote, err)
	}
	return now, nil
}

// configs returns the kind of the Config.
func configs() kind {
	k, _ := resource.KindOf(resource.ConfigKind)
	return kindOf(k)
}

// warn creates the event for a registry without a leader. It is about the StatefulSet, or else about the Config.
func (r *leaderlessReporter) warn(ctx context.Context, about *unstructured.Unstructured) error {
	if r.set != "" {
		set, err := r.get(ctx, statefulSets(), r.cfg.Cluster.Pod().Namespace, r.set)
		if err != nil || set == nil {
			return err
		}
		about = set
	}
	condition := "Degraded"
	if r.shared {
		condition = ownCondition
	}
	return r.cfg.Cluster.Warn(ctx, kube.Event{
		APIVersion: about.GetAPIVersion(), Kind: about.GetKind(), UID: string(about.GetUID()),
		Object: kube.Name{Namespace: about.GetNamespace(), Name: about.GetName()}, Reason: "NoQuorum",
		Message: "The registry has no leader: pushes are rejected, and changes of the Config are not applied. " +
			"The condition " + condition + " of the Config names the nodes that do not respond",
	})
}

// tellHealth writes the parts of the status that need no change of the registry's metadata: the conditions Available
// and Degraded, and readyReplicas. The rest stays, because this node has not applied the newest Config. If the Config
// has that status afterwards, tellHealth returns it, also with an error. A shared Config gets only ownCondition.
func (o *Operator) tellHealth(
	ctx context.Context, config *unstructured.Unstructured,
) (*unstructured.Unstructured, error) {
	if o.shared {
		h, err := o.health(o.hazards(ctx, config))
		if err != nil {
			return nil, err
		}
		return o.replaceStatus(ctx, config, h.statusOf(config, time.Now()))
	}
	own, conditions, err := o.ownStatus(resource.ConfigKind)
	if err != nil {
		return nil, err
	}
	set, err := o.ownSet(ctx)
	if err != nil {
		return nil, err
	}
	if set != nil {
		own["readyReplicas"] = int64(set.Status.ReadyReplicas)
	}
	now, err := o.replaceStatus(ctx, config, withHealth(config, own))
	if err != nil {
		return nil, err
	}
	s := observedState{openshift: o.cfg.Cluster.Serves(configGroup)}
	if !s.openshift {
		return now, nil
	}
	_, pruner, err := o.ownStatus(resource.PrunerKind)
	if err = errors.Join(err, o.observeCluster(ctx, &s)); err != nil {
		return now, err
	}
	version, _ := own["version"].(string)
	return now, o.sumUp(ctx, versions(s.release, version), conditions, pruner)
}

// replaceStatus gives a Config a status, and returns the result. It fails with a conflict if the Config has changed.
func (o *Operator) replaceStatus(
	ctx context.Context, config *unstructured.Unstructured, status map[string]any,
) (*unstructured.Unstructured, error) {
	next := config.DeepCopy()
	next.Object["status"] = status
	if reflect.DeepEqual(next.Object, config.Object) {
		return config, nil
	}
	now, err := o.objects(configs(), "").UpdateStatus(ctx, next, metav1.UpdateOptions{})
	if err != nil {
		return nil, fmt.Errorf("write status of %s: %w", config.GetKind(), err)
	}
	return now, nil
}

// withHealth returns the status of a Config with the health from the status own.
func withHealth(config *unstructured.Unstructured, own map[string]any) map[string]any {
	status, found, _ := unstructured.NestedMap(config.Object, "status")
	old, _, _ := unstructured.NestedSlice(status, "conditions")
	if !found || len(old) == 0 { // no leader has written a status yet
		return statusOf(config, own, 0)
	}
	fresh, _, _ := unstructured.NestedSlice(own, "conditions")
	keepTimes(old, fresh)
	for _, c := range fresh {
		name := typeOf(c)
		at := slices.IndexFunc(old, func(was any) bool { return typeOf(was) == name })
		if at >= 0 && (name == "Available" || name == "Degraded") {
			old[at] = c
		}
	}
	status["conditions"] = old
	status["readyReplicas"] = own["readyReplicas"]
	return status
}

// typeOf returns the type of a condition.
func typeOf(condition any) string {
	fields, _ := condition.(map[string]any)
	name, _ := fields["type"].(string)
	return name
}
