package bootstrap

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strings"
)

// missing returns which nodes cannot be asked, and why, or "" if all answer. Every address counts, because a name may
// lead to many nodes. There is one exception. If all IPv4 addresses of a name answer and no IPv6 address does, or the
// other way round, the nodes listen on one of the two only.
func missing(sights []ProbeResult) string {
	type family struct {
		peer string
		six  bool
	}
	answers := map[family]int{}
	fails := map[family]int{}
	of := func(s ProbeResult) family {
		at, _ := netip.ParseAddrPort(s.Address) // a name without an address belongs to no family
		return family{s.Peer, at.Addr().Is6()}
	}
	for _, s := range sights {
		if s.Err != nil {
			fails[of(s)]++
		} else {
			answers[of(s)]++
		}
	}
	var all []string
	for _, s := range sights {
		if s.Err == nil {
			continue
		}
		this := of(s)
		other := family{this.peer, !this.six}
		if s.Address != "" && answers[this] == 0 && answers[other] > 0 && fails[other] == 0 {
			continue
		}
		where := s.Peer
		if s.Address != "" && s.Address != s.Peer {
			where = fmt.Sprintf("%s (%s)", s.Peer, s.Address)
		}
		all = append(all, fmt.Sprintf("%s: %v", where, withoutAddress(s.Err)))
	}
	return strings.Join(all, "; ")
}

// withoutAddress removes the dialed address from an error, because the message has it already.
func withoutAddress(err error) error {
	var op *net.OpError
	if errors.As(err, &op) && op.Op == "dial" {
		return op.Err
	}
	return err
}
