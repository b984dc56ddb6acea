package status

import (
	"cmp"
	"fmt"
	"time"

	"skerry.dev/skerry/appliance/build"
	"skerry.dev/skerry/appliance/config/datadir"
	"skerry.dev/skerry/appliance/images/webhook"
	"skerry.dev/skerry/appliance/objects"
	"skerry.dev/skerry/kube/resource"
)

// Facts collects what the status of the configuration objects reports about a node. It is a function because the
// objects are opened before most parts.
type Facts func() *Parts

var _ objects.Facts = Facts(nil)

// Pruner implements [objects.Facts].
func (f Facts) Pruner(doc []byte, since resource.Since) (resource.PrunerFacts, error) {
	p := f()
	pruner, err := resource.ReadPruner(doc)
	if err != nil {
		return resource.PrunerFacts{}, err
	}
	there, err := p.Objects.ClusterObjects()
	if err != nil {
		return resource.PrunerFacts{}, err
	}
	run := p.GC.Pruned.Get()
	inUse := p.Kubernetes.InUseStatus()
	run.Waits = cmp.Or(inUse.Unknown, inUse.Stale)
	next := p.GC.NextRun(objects.PrunerJob, pruner)
	return resource.PrunerFacts{Last: run, Next: next, Kubernetes: there, Since: since}, nil
}

// Config implements [objects.Facts].
func (f Facts) Config(doc []byte, since resource.Since) (resource.ConfigFacts, error) {
	p := f()
	c, err := resource.ReadConfig(doc)
	if err != nil {
		return resource.ConfigFacts{}, err
	}
	storage, err := p.Storage.WithSecret(c.Storage)
	if err != nil {
		return resource.ConfigFacts{}, err
	}
	there, err := p.Objects.ClusterObjects()
	if err != nil {
		return resource.ConfigFacts{}, err
	}
	pods := there.Workload
	status := p.nodeFacts()
	status.Version = build.Version()
	status.Serving = c.State != resource.Removed && p.Server.Refused() == nil
	status.Ephemeral = p.Objects.Ephemeral() || pods != nil && pods.Ephemeral
	status.Bucket, status.Storage = p.Storage.BucketFacts(), storage
	status.Kubernetes, status.Since = there, since
	if c.State == resource.Managed && !p.Storage.Location.BySettings {
		if status.Move, err = p.Storage.MoveOf(c.Storage); err != nil {
			return status, err
		}
	}
	status.Overruled = p.Storage.Overruled(c.Storage)
	if status.Trust, err = p.Objects.TrustProblem(); err != nil {
		status.Image = err.Error()
	}
	status.Image = cmp.Or(status.Image, there.Invalid[resource.ImageKind])
	if pods == nil {
		status.Routes, err = p.Objects.RouteProblems(c.Routes)
	} else { // the Kubernetes cluster has the routes, and reports their other problems
		status.RouteCertificates, err = p.Objects.RouteCertificateProblems(c.Routes)
	}
	return status, err
}

// Image implements [objects.Facts].
func (f Facts) Image(doc []byte) (i resource.ImageFacts, err error) {
	p := f()
	now := p.Objects.Effective()
	name := p.Objects.Published(p.Objects.PublicName())
	if now.State != resource.Removed {
		i.Internal = name
	}
	if now.DefaultRoute && now.State != resource.Removed {
		i.Default = name
	}
	for _, r := range now.Routes {
		if r.Hostname != "" && now.State != resource.Removed {
			i.Routes = append(i.Routes, p.Objects.Published(r.Hostname))
		}
	}
	if i.Trust, err = p.Objects.TrustProblemOf(doc); err != nil {
		return i, err
	}
	there, err := p.Objects.ClusterObjects()
	i.Kubernetes = there
	if there.Workload != nil {
		i.Internal = there.Internal
		i.Default = there.Default
		i.Routes = there.Hosts
		if now.State == resource.Removed {
			i.Internal = ""
		}
	}
	return i, err
}

// Webhook implements [objects.Facts].
func (f Facts) Webhook(doc []byte) (resource.WebhookStatus, error) {
	hook, err := resource.ReadWebhook(doc)
	if err != nil {
		return resource.WebhookStatus{}, err
	}
	return webhook.StatusOf(f().Objects, hook)
}

// conditionInputs are everything that the conditions of the objects depend on, except certificates. They are read from
// memory. The status is rendered again if they have changed.
type conditionInputs struct {
	objects  uint64 // meta.DB.ResourceGeneration
	served   string // why requests are refused; "" if they are served
	writes   string // why pushes are refused; "" if they are accepted
	pruned   time.Time
	cluster  string
	problems string
	turn     int64     // counts the periods of renderEvery
	tried    time.Time // always different while a move to another storage is pending, so that it is tried again
}

// renderEvery returns the interval at which the status is rendered without a known change. The conditionInputs lack the
// certificates of routes, and the state of a bucket or a Kubernetes cluster.
func (p *Parts) renderEvery() time.Duration {
	if len(p.Objects.Effective().Routes) > 0 || p.Storage.Bucket != nil || p.Cluster.Kube != nil {
		return time.Minute
	}
	return 15 * time.Minute
}

// Key implements [objects.Facts].
func (f Facts) Key() any {
	p := f()
	now := time.Now()
	c := conditionInputs{
		objects: p.Meta.ResourceGeneration(),
		served:  text(p.Server.Refused()), writes: text(p.Server.WriteError()),
		problems: fmt.Sprint(p.problems(), p.Cluster.Problems()),
		pruned:   p.GC.Pruned.Get().At, turn: now.Unix() / int64(p.renderEvery()/time.Second),
	}
	if nodes := p.clusterAndCopies(); nodes.Nodes > 0 {
		c.cluster = fmt.Sprint(nodes)
	}
	if p.Storage.MovePending() {
		c.tried = now
	}
	return c
}

// text returns the text of an error, or "" for nil.
func text(err error) string {
	if err == nil {
		return ""
	}
	return datadir.Named(err.Error())
}

// clusterAndCopies returns the state of the nodes, and of the copies of the blobs.
func (p *Parts) clusterAndCopies() resource.Cluster {
	c := p.Cluster.Facts()
	if p.Storage.Copies != nil {
		if r := p.Storage.Copies.Report(); c.Nodes > 0 || r.Lost > 0 { // the last node may miss blobs of the others
			c.Nodes = max(c.Nodes, 1)
			c.Short = r.Late
			c.Lost = r.Lost
			c.Cut = r.Cut
			c.Copying = r.Fetch
		}
	}
	return c
}
