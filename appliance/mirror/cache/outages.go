package cache

import (
	"context"
	"maps"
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
	outageKind record.Kind[map[string]remote.Outage] = "UpstreamOutage"
)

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
		same := func(a, b remote.Outage) bool { return a.Since.Equal(b.Since) }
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
		o := saved[name]
		_, failing := c.Client.Outage(u.Registry)
		switch {
		case failing, o.Request.Repository == "":
		case own && c.Client.Answered(u.Registry):
		case !own && o.Refused: // no probe would end it, and this node may never fetch
		default:
			_, path, _ := strings.Cut(o.Request.Repository, "/")
			at := meta.Origin{Name: o.Request.Repository, Via: meta.RepoName(name + "/" + path)}
			c.Client.Adopt(o, c.repository(ctx, at))
		}
	}
}

// ownOutages returns the outages that this node sees, by the names of upstreams.
func (c *Cache) ownOutages() map[string]remote.Outage {
	all := map[string]remote.Outage{}
	for name, u := range c.Objects.Effective().Upstreams.All() {
		if o, failing := c.Client.Outage(u.Registry); failing {
			all[name] = o
		}
	}
	return all
}

// savedOutages returns the outages in the record of a node. There are none if the node has no record.
func (c *Cache) savedOutages(name string) (all map[string]remote.Outage) {
	all, err := outageKind.Get(c.Meta.DB, "", name)
	if err != nil {
		return nil
	}
	return all
}

// outages returns the longest outage of each upstream that a reachable node sees, or else the longest refusal of
// a login.
func (c *Cache) outages() map[string]remote.Outage {
	all := c.ownOutages()
	for _, n := range c.Nodes.Others() {
		if !c.Nodes.Reachable(n.ID) {
			continue
		}
		for name, o := range c.savedOutages(recordName(n.ID)) {
			if o.Refused { // only its next login tells that node of new credentials
				o.Error += ", and pull through node " + n.Name
			}
			if known, is := all[name]; !is || worse(o, known) {
				all[name] = o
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
