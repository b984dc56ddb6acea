package cache

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/appliance/wait"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/meta/record"
)

const (
	// probeEvery is how often a failing upstream is asked whether it is back. Otherwise it would count as failing until a
	// client needs it.
	probeEvery = 30 * time.Second
	// outagesEvery is how often a node tells the others that an outage has begun or ended.
	outagesEvery = 5 * time.Second
	// outageKind is the kind of the records of outages. Each node has at most one, with the outages by the names of
	// upstreams.
	outageKind record.Kind[map[string]savedOutage] = "UpstreamOutage"
)

// A savedOutage is an outage in the record of a node.
type savedOutage struct {
	remote.Outage
	Faults []remote.Fault `json:"faults,omitempty"` // older releases save none
}

// probeLoop asks the failing upstreams whether they are back, until ctx ends.
func (c *Cache) probeLoop(ctx context.Context) error {
	c.adoptOutages(ctx, c.Links.name())
	pacer := wait.NewPacer(probeEvery, c.Meta.Changed)
	for ok := true; ok; ok = pacer.Next(ctx, c.Objects.Effective().Upstreams.Len() == 0) {
		for _, u := range c.Objects.Effective().Upstreams.All() {
			c.Client.Probe(ctx, u.Registry)
		}
	}
	return nil
}

// outageLoop saves the outages that this node sees, until ctx ends. So they outlast a restart, and each node shows
// them. A changed error is not saved, because most errors have a port number that always changes.
func (c *Cache) outageLoop(ctx context.Context) error {
	wasReachable := map[meta.NodeID]bool{}
	pacer := wait.NewPacer(outagesEvery, c.Meta.Changed)
	for ok := wait.For(ctx, outagesEvery); ok; ok = pacer.Next(ctx, c.Objects.Effective().Upstreams.Len() == 0) {
		c.adoptOutages(ctx, c.Links.name()) // at the start, the metadata may have been behind
		for _, n := range c.Nodes.Others() {
			reachable := c.Nodes.Reachable(n.ID)
			if wasReachable[n.ID] && !reachable {
				c.adoptOutages(ctx, recordName(n.ID))
			}
			wasReachable[n.ID] = reachable
		}
		c.clusterOutages.Store(new(c.outages()))

		own, name := c.ownOutages(), c.Links.name()
		same := func(a, b savedOutage) bool { return slices.EqualFunc(a.Faults, b.Faults, remote.Fault.Same) }
		if maps.EqualFunc(own, c.savedOutages(name), same) {
			continue
		}
		if err := outageKind.Put(ctx, c.Meta, "", name, own); err != nil { // the next round tries again
			c.Log.DebugContext(ctx, "outages of upstreams not saved", "err", err)
		}
	}
	return nil
}

// adoptOutages continues the outages in the record of a node, so that only a success ends them (I15).
func (c *Cache) adoptOutages(ctx context.Context, node string) {
	saved, own := c.savedOutages(node), node == c.Links.name()
	for name, u := range c.Objects.Effective().Upstreams.All() {
		if own && c.Client.Answered(u.Registry) {
			continue
		}

		known := c.Client.Faults(u.Registry)
		for _, f := range saved[name].Faults {
			// Only a pull ends a refusal, and this node may never fetch.
			if slices.ContainsFunc(known, f.Same) || f.Refused && !own {
				continue
			}
			_, path, _ := strings.Cut(f.Repository, "/")
			c.Client.Adopt(f, c.repository(ctx, meta.Origin{Name: f.Repository, Via: meta.RepoName(name + "/" + path)}))
		}
	}
}

// ownOutages returns the outages that this node sees, by the names of upstreams.
func (c *Cache) ownOutages() map[string]savedOutage {
	all := map[string]savedOutage{}
	for name, u := range c.Objects.Effective().Upstreams.All() {
		if o, failing := c.Client.Outage(u.Registry); failing {
			all[name] = savedOutage{o, c.Client.Faults(u.Registry)}
		}
	}
	return all
}

// savedOutages returns the outages in the record of a node. There are none if the node has no record.
func (c *Cache) savedOutages(name string) (all map[string]savedOutage) {
	all, err := outageKind.Get(c.Meta.DB, "", name)
	if err != nil {
		return nil
	}
	return all
}

// outages returns the longest outage of each upstream that a reachable node sees, or else the longest refusal of
// a login.
func (c *Cache) outages() map[string]remote.Outage {
	all := map[string]remote.Outage{}
	for name, o := range c.ownOutages() {
		all[name] = o.Outage
	}
	for _, n := range c.Nodes.Others() {
		if !c.Nodes.Reachable(n.ID) {
			continue
		}
		for name, o := range c.savedOutages(recordName(n.ID)) {
			if o.Refused { // only its next login tells that node of new credentials
				o.Error += ", and pull through node " + n.Name
			}
			if known, is := all[name]; !is || worse(o.Outage, known) {
				all[name] = o.Outage
			}
		}
	}
	return all
}

// worse reports whether the status shows a rather than b.
func worse(a, b remote.Outage) bool {
	if a.Refused != b.Refused {
		return b.Refused
	}
	return a.Since.Before(b.Since)
}
