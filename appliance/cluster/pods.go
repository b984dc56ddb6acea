package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/appliance/wait"
	"skerry.dev/skerry/kube"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/tls"
)

// A node in a StatefulSet asks the API server where the other pods are, and why one is missing (ADR 70). It works
// without an answer (I8).

// statefulSetAPI reads and scales the StatefulSet of this pod. [kube.Cluster] implements it.
type statefulSetAPI interface {
	OwnSet(ctx context.Context) (*kube.Set, error)
	Resume(ctx context.Context, s *kube.Set, replicas int) error
}

// statefulSetCache has the StatefulSet of this pod. It is safe for concurrent use.
type statefulSetCache struct {
	api  statefulSetAPI           // nil without Kubernetes; immutable
	last atomic.Pointer[kube.Set] // nil if the last reading has failed

	readAt atomic.Pointer[time.Time] // of last; nil before the first reading
	mu     wait.Mutex                // held during a reading, so that callers share it
}

// readWithin reports whether the last reading is younger than d.
func (c *statefulSetCache) readWithin(d time.Duration) bool {
	at := c.readAt.Load()
	return at != nil && time.Since(*at) < d
}

// read returns the present StatefulSet, or nil if there is none or the API server does not answer within searchMax.
func (c *statefulSetCache) read(ctx context.Context) *kube.Set {
	if c.api == nil {
		return nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.readWithin(searchAgain / 2) {
		asking, cancel := context.WithTimeout(ctx, searchMax)
		defer cancel()
		set, _ := c.api.OwnSet(asking) // DNS remains, and package kube reports an API server that does not answer
		if ctx.Err() == nil {
			now := time.Now()
			c.last.Store(set)
			c.readAt.Store(&now)
		}
	}
	return c.last.Load()
}

// OnlyPod reports whether this node is a pod, and no other pod of its StatefulSet is ready. It reads only memory.
func (c *Cluster) OnlyPod() bool {
	set := c.pods.last.Load()
	return set != nil && !slices.ContainsFunc(set.Pods, func(p kube.SetPod) bool { return p.Ready && p.Name != set.Own })
}

// replicasNeeded returns the number of pods that a StatefulSet needs to run all of its nodes. It returns 0 if the set
// has enough pods, is switched off, or is nil.
func (c *Cluster) replicasNeeded(set *kube.Set) int {
	if set == nil || set.Replicas == 0 {
		return 0
	}
	nodes, span := 0, 0
	for _, n := range c.db.Nodes() {
		if number, ours := set.Number(n.Name); ours && !n.Gone() {
			nodes = nodes + 1
			span = max(span, number-set.Start+1)
		}
	}
	if needed := max(nodes, span); needed > set.Replicas {
		return needed
	}
	return 0
}

// podsTooFew reports whether the StatefulSet lacks pods for a majority of so many voters.
func (c *Cluster) podsTooFew(voters int) bool {
	set := c.pods.last.Load()
	return c.replicasNeeded(set) > 0 && set.Replicas <= voters/2
}

// resumeLoop scales up a StatefulSet that was installed again on the volumes of several nodes, until ctx ends. It
// never overrules a number of pods that an operator has set.
func (c *Cluster) resumeLoop(ctx context.Context) error {
	for logged := false; c.pods.api != nil && wait.For(ctx, pollEvery); {
		if c.HasLeader() || c.Removed() {
			continue
		}
		if err := c.resume(ctx); err != nil && !logged && ctx.Err() == nil {
			c.Log.WarnContext(ctx, "cannot start the other pods; run kubectl scale as skerry status shows", "err", err)
			logged = true
		}
	}
	return nil
}

func (c *Cluster) resume(ctx context.Context) error {
	set := c.pods.read(ctx)
	replicas := c.replicasNeeded(set)
	if replicas == 0 || !set.Fresh {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, CallMax)
	defer cancel()
	if err := c.pods.api.Resume(ctx, set, replicas); err != nil {
		return err
	}
	c.Log.InfoContext(ctx, "StatefulSet scaled up to the nodes whose volumes it has", "replicas", replicas)
	return nil
}

// causeFor returns the cause of a failed request to n. If n is a pod, the remedy is that for pods.
func (c *Cluster) causeFor(n meta.Node, err error) unreachableCause {
	why, set := causeOf(err), c.pods.last.Load()
	if set == nil || why.answers || errors.Is(err, tls.ErrBusy) || errors.Is(err, errCatchingUp) {
		return why
	}
	number, ours := set.Number(n.Name)
	if !ours {
		return why
	}
	pod := slices.IndexFunc(set.Pods, func(p kube.SetPod) bool { return p.Name == n.Name && p.IP != "" })
	otherVolume := errors.Is(err, tls.ErrOtherServer) || errors.Is(err, tls.ErrNoCluster)
	if n.Name == set.Own {
		why.text = "this pod has the volume of " + plain.Line(c.volumeOwner())
		otherVolume = true
	} else if pod < 0 {
		why.text = "the pod does not run"
		otherVolume = false
	}
	switch replicas := c.replicasNeeded(set); {
	case replicas > 0 && (otherVolume || number >= set.Start+set.Replicas):
		why.remedy = fmt.Sprintf("The StatefulSet has too few pods: run kubectl scale -n %s statefulset/%s --replicas %d",
			set.Namespace, set.Name, replicas)
	case otherVolume:
		why.remedy = "No running pod has the volume of NODE. Bind that volume to the claim of a pod with an empty volume"
	default:
		why.remedy = "Check the pod with kubectl describe pod -n " + set.Namespace + " NODE. " +
			"If its machine is lost, see skerry manual kubernetes-operate#replace-a-lost-machine"
		return why
	}
	why.remedy += ". If the volume of NODE is lost, " + c.giveUp(n)
	return why
}

// volumeOwner returns the name that this node had when it last had a leader.
func (c *Cluster) volumeOwner() string {
	if self, err := c.db.Node(c.Server); err == nil && self.Name != c.Settings.Node {
		return self.Name
	}
	return "another node (" + c.Server + ")"
}

// giveUp returns the remedy for a pod whose volume is lost. It names the server, because a node takes the name of its
// pod. So another node may have the name of the lost one.
func (c *Cluster) giveUp(n meta.Node) string {
	if !c.HasLeader() {
		return "see skerry cluster recover --help"
	}
	return "run skerry cluster remove " + plain.Command(n.Server)
}
