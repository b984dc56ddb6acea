package remote

import (
	"errors"
	"net/http"
	"net/netip"
)

// Reach limits the addresses that a [Network] connects to. Each value includes those before it.
type Reach int

// The values of Reach.
const (
	ReachPublic  Reach = iota // addresses that can be reached from everywhere
	ReachPrivate              // addresses of private networks
	ReachOwn                  // addresses of this machine
)

// A Transport of [Network.Within] returns these errors for a host beyond its reach.
var (
	ErrPrivate = errors.New("the host has a private address, which is not allowed")
	ErrOwn     = errors.New("the host has an address of this machine, which is not allowed")
)

// Within returns a Transport for hosts that are no registries. It uses the TLS configuration of t, and takes ownership
// of t. It connects only to addresses in reach, and never to a link-local address or a metadata service. A proxy may
// have any address.
func (n *Network) Within(t *http.Transport, reach Reach) *Transport {
	limit := addressScope(reach)
	return n.transport(t, route{within: &limit})
}

// refuseBeyond returns an error if ip is less public than limit.
func refuseBeyond(limit addressScope, ip netip.Addr) error {
	switch at := scopeOf(ip); {
	case at <= limit:
		return nil
	case at == own:
		return ErrOwn
	}
	return ErrPrivate
}
