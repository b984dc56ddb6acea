package cluster

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"net"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"skerry.dev/skerry/appliance/config/datadir"
	"skerry.dev/skerry/appliance/wait"
)

// Nodes must find each other without DNS (I8), because the name server may itself need an image of this registry. So
// the API server resolves the names of pods, and each node keeps the last IP addresses of the others on its disk.

// hostResolver has what a node knows about the host names of other nodes. It is safe for concurrent use.
type hostResolver struct {
	resolve func(ctx context.Context, host string) ([]string, error) // asks DNS; immutable
	failure atomic.Pointer[string]                                   // why DNS fails; nil if it works or is not needed

	mu      sync.Mutex        // guards the fields below
	last    map[string]string // the IP address and port of the last connection, by server
	unsaved bool
}

// lookup returns the IP addresses of a host. For pods it prefers the API server, from which DNS has its answers.
func (c *Cluster) lookup(ctx context.Context, host string) ([]string, error) {
	if ips := c.pods.read(ctx).Lookup(host); len(ips) > 0 {
		return ips, nil
	}
	return c.names.resolve(ctx, host)
}

// atOrigin returns where to try the address that a node has sent from the host origin. If the address names the pod at
// origin, the trial needs no DNS.
func (c *Cluster) atOrigin(ctx context.Context, address, origin string) string {
	host, _, _ := net.SplitHostPort(address)
	if slices.Equal(c.pods.read(ctx).Lookup(host), []string{origin}) {
		return withHost(origin, address)
	}
	return address
}

// expectedAt returns the address that decides between a server and its copy (duplicate.go). That is the address in the
// metadata, if possible without its name, because each new connection may have to wait for the lookup.
func (c *Cluster) expectedAt(server string) string {
	address := c.addressOf(server)
	host, _, _ := net.SplitHostPort(address)
	if ips := c.pods.last.Load().Lookup(host); len(ips) == 1 && c.pods.readWithin(seenWithin) {
		return withHost(ips[0], address)
	}
	if address != "" && c.names.failure.Load() != nil {
		address, _ = c.routeTo(server, address)
	}
	return address
}

// connected records the IP address at which a server has answered.
func (c *Cluster) connected(server, address string) {
	if address == c.addressOf(server) {
		address = "" // the metadata has it
	}
	c.names.mu.Lock()
	defer c.names.mu.Unlock()
	if c.names.last[server] != address {
		c.names.last[server] = address
		c.names.unsaved = true
	}
}

// lastAddress returns the IP address at which a server has last answered, or "".
func (c *Cluster) lastAddress(server string) string {
	c.names.mu.Lock()
	defer c.names.mu.Unlock()
	return c.names.last[server]
}

// loadAddresses reads the last addresses. It ignores a missing or damaged file, because they are only hints.
func (c *Cluster) loadAddresses() {
	var saved map[string]string
	if b, err := os.ReadFile(c.Dir.Join(datadir.Addresses)); err != nil || json.Unmarshal(b, &saved) != nil {
		return
	}
	c.names.mu.Lock()
	defer c.names.mu.Unlock()
	maps.Copy(c.names.last, saved)
}

// saveAddresses writes the last addresses if they have changed.
func (c *Cluster) saveAddresses(ctx context.Context) {
	c.names.mu.Lock()
	last := maps.Clone(c.names.last)
	unsaved := c.names.unsaved
	c.names.unsaved = false
	c.names.mu.Unlock()
	if !unsaved || c.Dir.ReadOnly() {
		return
	}
	maps.DeleteFunc(last, func(server, address string) bool { return address == "" || c.AdmitPeer("", server) != nil })
	b, err := json.Marshal(last)
	if err == nil {
		err = c.Dir.Write(datadir.Addresses, string(b)+"\n")
	}
	if err != nil { // for example, the disk is full (I9)
		c.Log.WarnContext(ctx, "cannot save the addresses of other nodes, so the next start may need DNS", "err", err)
	}
}

// nameLoop saves the last addresses and checks DNS, until ctx ends.
func (c *Cluster) nameLoop(ctx context.Context) error {
	var checked time.Time
	pacer := wait.NewPacer(addressEvery, c.db.Changed)
	for c.Client != nil && pacer.Next(ctx, c.SingleNode()) {
		c.saveAddresses(ctx)
		c.savePeerList()
		if time.Since(checked) >= pollEvery {
			c.checkDNS(ctx)
			checked = time.Now()
		}
	}
	return nil
}

// checkDNS looks up the name of a node that answers at another address than its name. It records whether the name
// server answers. An unknown name is no failure of DNS; the trial of the address reports it (address.go).
func (c *Cluster) checkDNS(ctx context.Context) {
	var err error
	if host := c.bypassedName(); host != "" {
		// DNS learns the name of a new pod late, and passes unknown names on to servers that a site may not reach.
		if set := c.pods.last.Load(); len(set.Lookup(host)) > 0 {
			host = set.Service
		}
		asking, cancel := context.WithTimeout(ctx, trialMax)
		defer cancel()
		_, err = c.names.resolve(asking, host)
	}
	var lookup *net.DNSError
	switch {
	case ctx.Err() != nil:
	case errors.As(err, &lookup) && !lookup.IsNotFound:
		trouble := "DNS does not respond, so the nodes reach each other by their IP addresses. " +
			"Repair the name servers in /etc/resolv.conf; in Kubernetes, check the pods of the cluster's DNS"
		if c.names.failure.Swap(&trouble) == nil {
			c.Log.WarnContext(ctx, "DNS does not respond, using the IP addresses of other nodes", "err", err)
		}
	case c.names.failure.Swap(nil) != nil && c.bypassedName() != "":
		c.Log.InfoContext(ctx, "DNS responds again")
	}
}

// bypassedName returns the host name of a node that answers at another address, or "" if there is no such node.
func (c *Cluster) bypassedName() string {
	for _, n := range c.Others() {
		host, _, _ := net.SplitHostPort(n.Address)
		if at, _ := c.routeTo(n.Server, n.Address); at != n.Address && net.ParseIP(host) == nil && !c.PollFailed(n.ID) {
			return host
		}
	}
	return ""
}
