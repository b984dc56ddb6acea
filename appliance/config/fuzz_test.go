package config_test

import (
	"testing"

	"skerry.dev/skerry/appliance/config"
)

// Each conflict names its settings, and a node finds itself only at an address of its peers.
func FuzzAddresses(f *testing.F) {
	for _, seed := range []string{"n1.lan:5000", ":5000", "[::1]:5000", "https://r.example.com/", "10.0.0.0/8", ""} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		c := config.Defaults()
		c.Listen, c.PeerListen, c.Advertise, c.Peers.Addresses = text, text, text, []string{text}
		for _, x := range c.Conflicts() {
			if len(x.Keys) == 0 || x.Text == "" {
				t.Errorf("the conflict is %+v", x)
			}
		}
		if got := c.Peers.Entry([]string{"n1"}, "5000"); got != "" && got != text {
			t.Errorf("the node is at %q", got)
		}
	})
}
