package standby

import (
	"context"
	"errors"
	"strconv"
	"strings"
	"sync"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"skerry.dev/skerry/appliance/api/problem"
	"skerry.dev/skerry/appliance/wait"
	"skerry.dev/skerry/kube"
)

const (
	readEvery          = 10 * time.Second
	readEveryMigrating = time.Second
	readMax            = 5 * time.Second
)

// ErrStandby is the reason for changes that must wait for the switch.
var ErrStandby = errors.New("the registry is in standby beside OpenShift's integrated registry; " +
	"skerry status shows the next step")

// A Watch knows the state of the migration. It is safe for concurrent use. A nil Watch is never in standby.
type Watch struct {
	cluster *kube.Cluster
	pod     string

	mu     sync.Mutex // guards the rest
	facts  Facts
	readAt time.Time // when the reading of facts began; zero until one has succeeded
	failed error     // of the last reading
}

// New returns the Watch of a pod. It returns nil unless the pod belongs to the StatefulSet of packaging/openshift.
func New(c *kube.Cluster, pod kube.Name) *Watch {
	number, ours := strings.CutPrefix(pod.Name, registryName+"-")
	if _, err := strconv.Atoi(number); err != nil || !ours || pod.Namespace != namespace {
		return nil
	}
	return &Watch{cluster: c, pod: pod.Name}
}

// Run keeps the facts up to date until ctx ends.
func (w *Watch) Run(ctx context.Context) error {
	for w != nil && ctx.Err() == nil {
		w.cluster.Await(ctx)
		if f, err := w.Read(ctx); err != nil || f.underWay() {
			wait.For(ctx, readEveryMigrating)
		} else {
			wait.For(ctx, readEvery)
		}
	}
	return nil
}

// Read asks the cluster for the facts, and remembers them. After an error, the previous facts remain in force.
func (w *Watch) Read(ctx context.Context) (Facts, error) {
	if w == nil {
		return Facts{}, nil
	}
	ctx, cancel := context.WithTimeout(ctx, readMax)
	defer cancel()
	began := time.Now()
	f, err := w.readState(ctx)
	if err == nil {
		w.readDetails(ctx, &f)
	}

	w.mu.Lock()
	defer w.mu.Unlock()
	// Manifests without these permissions have no standby. But an abort removes the permissions before the pods end.
	if apierrors.IsForbidden(err) && !w.facts.Standby() {
		f, err = Facts{}, nil
	}
	if began.Before(w.readAt) { // a concurrent reading is newer
		return w.facts, nil
	}
	w.failed = err
	if err == nil {
		w.facts, w.readAt = f, began
	}
	return w.facts, err
}

// Active reports whether Skerry was in standby at the last reading. It reads only memory.
func (w *Watch) Active() bool {
	f, _ := w.last()
	return f.Standby()
}

// UnderWay reports whether a migration was unfinished at the last reading. It reads only memory.
func (w *Watch) UnderWay() bool {
	f, _ := w.last()
	return f.underWay()
}

// HasOldRegistry reports whether the integrated registry existed at the last reading. It reads only memory.
func (w *Watch) HasOldRegistry() bool {
	f, _ := w.last()
	return f.old != nil
}

// Check returns [ErrStandby] in standby, and another error while that is unknown. It asks the cluster unless Skerry is
// known to serve, so the switch takes effect at once.
func (w *Watch) Check(ctx context.Context) error {
	if f, known := w.last(); known && !f.Standby() {
		return nil
	}
	f, err := w.Read(ctx)
	if err == nil && f.Standby() {
		return ErrStandby
	}
	return err
}

func (w *Watch) last() (f Facts, known bool) {
	if w == nil {
		return Facts{}, true
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.facts, !w.readAt.IsZero()
}

// Problems returns the next step and the mistakes of a migration. It reads only memory.
func (w *Watch) Problems() []problem.Problem {
	if w == nil {
		return nil
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	f := w.facts
	switch {
	case w.cluster.Unavailable() && !f.underWay(): // the outage is a problem of its own
		return nil
	case w.cluster.Unavailable():
		return unknown(kube.ErrUnavailable)
	case w.failed != nil && (f.underWay() || w.readAt.IsZero()):
		return unknown(w.failed)
	}
	return f.problems()
}
