package remote

import (
	"net/netip"
	"testing"
)

func TestTheAddressInsideAnAddressCounts(t *testing.T) {
	for address, want := range map[string]struct {
		scope  addressScope
		closed bool
	}{
		"64:ff9b::169.254.169.254":     {public, true},
		"64:ff9b::168.63.129.16":       {public, true},
		"64:ff9b::127.0.0.1":           {own, false},
		"64:ff9b::10.0.0.1":            {private, false},
		"64:ff9b::203.0.113.10":        {public, false},
		"64:ff9b:1::169.254.169.254":   {public, true},
		"64:ff9b:1:a9fe:a9:fe00::":     {public, true}, // after a prefix of 48 bits
		"64:ff9b:1:a9:fe:a9fe::":       {public, true}, // 56
		"64:ff9b:1:0:a9:fea9:fe00:0":   {public, true}, // 64
		"64:ff9b:1:0:cb:71:7f00:0":     {public, false},
		"64:ff9b:1:fffe::203.0.113.10": {public, false},
		"64:ff9b:1::10.1.1.0":          {private, false},
		"2002:a9fe:a9fe::1":            {public, true},
		"2002:c0a8:101::1":             {private, false},
		"2001:0:cb00:710a::80ff:fffe":  {own, false},
		"::169.254.169.254":            {public, true},
		"::ffff:169.254.169.254":       {public, true},
		"::ffff:0:127.0.0.1":           {own, false},
		"::1":                          {own, false},
		"::":                           {own, false},
		"fd00:ec2::254%eth0":           {private, true},
		"2001:db8::169.254.169.254":    {public, false},
	} {
		ip := netip.MustParseAddr(address)
		if scopeOf(ip) != want.scope || forbiddenAddress(ip) != want.closed {
			t.Errorf("%s: scope %d, closed %t; want %+v", address, scopeOf(ip), forbiddenAddress(ip), want)
		}
	}
}
