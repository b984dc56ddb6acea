package cluster

import (
	"context"
	"encoding/json"
	"maps"
	"os"
	"slices"

	"skerry.dev/skerry/appliance/cluster/peer"
	"skerry.dev/skerry/appliance/config/datadir"
)

// A peerList has the addresses of the other members, by server ID. It is kept outside the metadata, for a repair.
type peerList map[string]string

// readPeerList returns the saved list, or nil if it is missing or corrupt.
func (c *Cluster) readPeerList() (list peerList) {
	if b, err := os.ReadFile(c.Dir.Join(datadir.Members)); err != nil || json.Unmarshal(b, &list) != nil {
		return nil
	}
	return list
}

// savePeerList writes the list if the members have changed. Calls must not overlap.
func (c *Cluster) savePeerList() {
	if len(c.db.Nodes()) < 2 || c.Dir.ReadOnly() || c.db.Integrity().Corrupt != nil {
		return
	}
	list := peerList{}
	for _, n := range c.Others() {
		list[n.Server] = n.Address
	}
	if c.savedPeers == nil {
		c.savedPeers = c.readPeerList()
	}
	if c.savedPeers != nil && maps.Equal(list, c.savedPeers) {
		return
	}
	b, err := json.Marshal(list)
	if err == nil {
		err = c.Dir.Write(datadir.Members, string(b)+"\n")
	}
	if err != nil { // for example, the disk is full (I9); the next call tries again
		c.Log.Debug("cannot save the list of members", "err", err)
		return
	}
	c.savedPeers = list
}

// inCluster reports whether the files or the settings of this node show other nodes. It needs no metadata.
func (c *Cluster) inCluster() bool {
	if list := c.readPeerList(); list != nil {
		return len(list) > 0
	}
	return c.Member != nil || c.Settings.Peers.Expected() > 1
}

// hadPeers reports, without the metadata, whether this node may reach peers. One address may lead to several nodes.
func (c *Cluster) hadPeers() bool {
	return c.Peers != nil && (c.inCluster() || c.readPeerList() == nil && len(c.Settings.Peers.Addresses) > 0)
}

// findPeers returns the members that are reachable. It needs no metadata. Without a saved list, it returns all nodes at
// the addresses in the settings.
func (c *Cluster) findPeers(ctx context.Context) (found []peer.Node) {
	list := c.readPeerList()
	addresses := c.configured(ctx)
	for server, address := range list {
		addresses = append(addresses, address, c.lastAddress(server))
		for _, host := range c.Peers.Origins(server) {
			addresses = append(addresses, withHost(host, address))
		}
	}
	slices.Sort(addresses) // so that the status stays the same between attempts
	answering := c.identify(ctx, addresses)
	for _, server := range slices.Sorted(maps.Keys(answering)) {
		if _, member := list[server]; member || list == nil { // a removed node may continue another history
			c.setRoute(server, answering[server])
			found = append(found, peer.Node{Server: server, Address: answering[server]})
		}
	}
	return found
}
