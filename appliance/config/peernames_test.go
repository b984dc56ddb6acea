package config_test

import (
	"context"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/config"
)

func TestANodeFindsItsNamesInPeersByDNS(t *testing.T) {
	peers := config.Peers{Addresses: []string{"a:5000", "b:5000", "c:5000", "all:5000", "a:6000", "unknown:5000"}}
	for listen, want := range map[string]string{":5000": "a:5000 all:5000 b:5000", "10.0.0.2:5000": "b:5000"} {
		dns := map[string][]string{"a": {"10.0.0.1"}, "b": {"10.0.0.2"}, "c": {"10.0.0.3"}, "all": {"10.0.0.3", "10.0.0.1"}}
		names := config.PeerNames{
			Config: config.Config{Listen: listen, Peers: peers},
			Lookup: func(_ context.Context, host string) ([]string, error) { return dns[host], nil },
		}
		for _, when := range []string{"at first", "without DNS"} {
			if got := strings.Join(names.Own([]string{"10.0.0.1", "10.0.0.2"}), " "); got != want {
				t.Errorf("%s, %s: %q, want %q", listen, when, got, want)
			}
			clear(dns)
		}
	}
}
