package objects

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta/record"
)

// These limit the time for reading Secrets and ConfigMaps from the Kubernetes cluster.
const (
	roundReadMax   = 15 * time.Second // in a round of the leader
	requestReadMax = 5 * time.Second  // while a user waits
)

// lookupResultsKind is the kind in the metadata for the leader's last lookup results, by the name of the reference.
const lookupResultsKind record.Kind[map[string]lookupResult] = "KubernetesReferences"

// A lookupResult is the result of a search in the Kubernetes cluster. It is zero if the object was found and copied.
type lookupResult struct {
	Problem   string `json:"problem,omitempty"`   // why the object could not be read or copied
	Namespace string `json:"namespace,omitempty"` // where to create an object that the cluster lacks
	Orphan    uint64 `json:"orphan,omitempty"`    // the version of a copy whose original is gone
}

func (o *Objects) lastReadings() (all map[string]lookupResult, err error) {
	err = lookupResultsKind.Load(o.Meta.DB, "", resource.SingleName, &all)
	return all, err
}

// ErrNotCopied means that the registry lacks an object, and that it is unknown whether the Kubernetes cluster has it.
var ErrNotCopied = errors.New("it cannot be read from the Kubernetes cluster")

// lookupFailed reports whether the leader's last search for an object has failed, or its result is unreadable.
func (o *Objects) lookupFailed(r resource.Reference) bool {
	if o.Kubernetes == nil {
		return false
	}
	last, err := o.lastReadings()
	return err != nil || last[r.String()].Problem != ""
}

// FollowReferences copies all Secrets and ConfigMaps that are in use from the Kubernetes cluster, and returns their
// states. incoming are the references of the cluster's objects, which may not be stored yet. Only the leader calls it.
func (o *Objects) FollowReferences(
	ctx context.Context, incoming []resource.Reference,
) (map[resource.Reference]resource.ReferenceStatus, error) {
	searches, err := o.searches(incoming...)
	if err != nil {
		return nil, err
	}
	deadline := time.Now().Add(roundReadMax)
	readings := map[string]lookupResult{}
	states := map[resource.Reference]resource.ReferenceStatus{}
	for _, q := range searches {
		got, err := o.refresh(ctx, q, deadline)
		if err != nil {
			return nil, err
		}
		readings[q.String()] = got
		if states[q.Reference], err = o.referenceStatus(q.Reference, got); err != nil {
			return nil, err
		}
	}
	return states, o.storeLookupResults(ctx, readings)
}

// storeLookupResults stores the lookup results for all nodes, and logs what has become worse.
func (o *Objects) storeLookupResults(ctx context.Context, readings map[string]lookupResult) error {
	last, err := o.lastReadings()
	if err != nil || maps.Equal(last, readings) {
		return err
	}
	if err := lookupResultsKind.Put(ctx, o.Meta, "", resource.SingleName, readings); err != nil {
		return err
	}
	for object, now := range readings {
		switch {
		case now == last[object]:
		case now.Problem != "":
			o.Log.WarnContext(ctx, "object not read from the Kubernetes cluster", "object", object, "err", now.Problem)
		case now.Orphan != 0:
			o.Log.WarnContext(ctx, "object deleted in the Kubernetes cluster, its copy stays in force", "object", object)
		}
	}
	return nil
}

// followNamed copies the Secrets and ConfigMaps that a user's object names, so that the object works at once. It
// returns warnings for the user. After a failure, the leader's next round copies them.
func (o *Objects) followNamed(ctx context.Context, k resource.Kind, doc []byte) (warnings []string, err error) {
	named, err := k.References(doc)
	if err != nil || len(named) == 0 {
		return nil, err
	}
	searches, err := o.searchesFor(slices.DeleteFunc(named, resource.Reference.Optional)...)
	if err != nil {
		return nil, err
	}
	deadline := time.Now().Add(requestReadMax)
	for _, q := range searches {
		got, err := o.refresh(ctx, q, deadline)
		if err != nil {
			return warnings, err
		}
		switch s, err := o.referenceStatus(q.Reference, got); {
		case err != nil:
			return warnings, err
		case s.Problem != "":
			warnings = append(warnings, s.Object+": "+s.Problem)
		case !s.Replaced.IsZero():
			warnings = append(warnings, fmt.Sprintf("%s: %s of the Kubernetes cluster has replaced the registry's own",
				s.Object, s.From))
		}
	}
	return warnings, nil
}

// refresh copies an object if the Kubernetes cluster has it. Otherwise the stored object stays in force.
func (o *Objects) refresh(ctx context.Context, q resource.Search, deadline time.Time) (lookupResult, error) {
	have, found, err := o.compare(ctx, q, deadline)
	switch {
	case err != nil, found.Doc == nil && found.Problem != "":
		return lookupResult{Problem: found.Problem}, err
	case found.Doc == nil && have.Copied():
		return lookupResult{Namespace: found.At.Namespace, Orphan: have.Version}, nil
	case found.Doc == nil:
		return lookupResult{Namespace: found.At.Namespace}, nil
	}
	err = o.copy(ctx, have, found)
	if errors.Is(err, api.ErrInvalid) {
		return lookupResult{Problem: plain.Line(fmt.Sprintf("correct %s %s: %v", q.Kind, found.At, err))}, nil
	}
	return lookupResult{Problem: found.Problem}, err
}

// compare returns the registry's object and the cluster's object for a reference. A failure of the cluster is in
// found.Problem.
func (o *Objects) compare(
	ctx context.Context, q resource.Search, deadline time.Time,
) (have referencedObject, found resource.Found, err error) {
	if have, err = o.target(q.Reference); err != nil {
		return have, found, err
	}
	if q.Kind == resource.SecretKind && q.Name == o.Settings.Peers.SecretName {
		found.Problem = "the Secret " + q.Name + " lets nodes join, so it is never copied; use another name"
		return have, found, nil
	}
	limited, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	q.Last = have.From
	return have, o.Kubernetes.Find(limited, q), ctx.Err()
}

// copy stores an object of the Kubernetes cluster in place of have. Even an invalid image policy is stored: it then
// rejects images, and the status reports why.
func (o *Objects) copy(ctx context.Context, have referencedObject, found resource.Found) error {
	origin := resource.Origin{From: found.At, Replaced: have.Replaced}
	if have.Doc != nil && !have.Copied() {
		would, err := o.Apply(ctx, found.Doc, true)
		if err != nil {
			return err
		}
		if slices.ContainsFunc(would.Changes, changesData) { // old copies have no mark
			origin.Replaced = o.Now()
		}
	}
	applied, err := o.applyFrom(ctx, origin, found.Doc, false)
	if err == nil && applied.Result != "unchanged" {
		o.Log.InfoContext(ctx, "object copied from the Kubernetes cluster", "object", applied.Object,
			"from", found.At.String(), "result", applied.Result)
	}
	return err
}

func changesData(c resource.Change) bool {
	return strings.HasPrefix(c.Path, "data.") || strings.HasPrefix(c.Path, "binaryData.")
}
