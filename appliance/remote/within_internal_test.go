package remote

import (
	"net/http"
	"net/netip"
	"testing"
)

// The test only calls the function that checks addresses. It connects to nothing.
func TestHostsWithinReach(t *testing.T) {
	network := NewNetwork()
	for address, least := range map[string]Reach{
		"192.0.2.1": ReachPublic, "2001:db8::1": ReachPublic,
		"10.1.2.3": ReachPrivate, "192.168.0.1": ReachPrivate, "100.64.0.1": ReachPrivate, "fd12::1": ReachPrivate,
		"::ffff:10.1.2.3": ReachPrivate,
		"127.0.0.1":       ReachOwn, "::1": ReachOwn, "0.0.0.0": ReachOwn,
		"169.254.169.254": ReachOwn + 1, "100.100.100.200": ReachOwn + 1, // never
		"fe80::1": ReachOwn + 1, "fd00:ec2::254": ReachOwn + 1,
	} {
		for reach := ReachPublic; reach <= ReachOwn; reach++ {
			over := network.Within(&http.Transport{}, reach)
			err := network.refuse(over.route, "hook.test", netip.MustParseAddr(address))
			if (err == nil) != (reach >= least) {
				t.Errorf("%s within %d: %v", address, reach, err)
			}
		}
	}
}
