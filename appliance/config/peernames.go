package config

import (
	"cmp"
	"context"
	"net"
	"slices"
	"sync"
	"time"
)

// lookupMax limits how long DNS can delay a certificate.
const lookupMax = 2 * time.Second

// PeerNames finds the entries of peers whose DNS names lead to this node. It is safe for concurrent use.
type PeerNames struct {
	Config Config
	Lookup func(ctx context.Context, host string) ([]string, error) // as [net.Resolver.LookupHost]

	mu    sync.Mutex // guards found
	found []string
}

// Own returns these entries for a machine with the given IP addresses. An entry that was found once stays in the
// result, so that a DNS outage removes no name from a certificate.
func (p *PeerNames) Own(machine []string) []string {
	ctx, cancel := context.WithTimeout(context.Background(), lookupMax) // a renewal has no context
	defer cancel()
	listen, ownPort, _ := net.SplitHostPort(cmp.Or(p.Config.PeerListen, p.Config.Listen))
	here := func(address string) bool {
		ip := net.ParseIP(address)
		if only := net.ParseIP(listen); only != nil && !only.IsUnspecified() {
			return only.Equal(ip)
		}
		return ip.IsLoopback() || slices.Contains(machine, address)
	}
	var lookups sync.WaitGroup
	for _, entry := range p.Config.Peers.Addresses {
		host, port, _ := net.SplitHostPort(entry)
		if port != ownPort || net.ParseIP(host) != nil {
			continue
		}
		lookups.Go(func() {
			addresses, _ := p.Lookup(ctx, host) // the next call tries again
			if slices.ContainsFunc(addresses, here) {
				p.add(entry)
			}
		})
	}
	lookups.Wait()
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Sorted(slices.Values(p.found))
}

func (p *PeerNames) add(entry string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !slices.Contains(p.found, entry) {
		p.found = append(p.found, entry)
	}
}
