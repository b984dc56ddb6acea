package remote

import (
	"net/netip"
	"slices"
)

// destinations returns the addresses that a connection to ip may arrive at: ip, and the IPv4 addresses inside it.
// NAT64 gateways and tunnels forward a packet to the IPv4 address that is a part of its IPv6 address.
func destinations(ip netip.Addr) []netip.Addr {
	ip = ip.WithZone("").Unmap()
	all, b := []netip.Addr{ip}, ip.As16()
	in := func(prefix string) bool { return netip.MustParsePrefix(prefix).Contains(ip) }
	v4 := func(w, x, y, z byte) netip.Addr { return netip.AddrFrom4([4]byte{w, x, y, z}) }
	last := v4(b[12], b[13], b[14], b[15])
	switch {
	case ip.Is4(), ip.IsLoopback():
	case in("64:ff9b::/96"), in("::/96"), in("::ffff:0:0:0/96"): // NAT64 (RFC 6052), IPv4-compatible, SIIT (RFC 2765)
		all = append(all, last)
	case in("2002::/16"): // 6to4 (RFC 3056)
		all = append(all, v4(b[2], b[3], b[4], b[5]))
	case in("2001::/32"): // Teredo (RFC 4380)
		all = append(all, v4(^b[12], ^b[13], ^b[14], ^b[15]))
	case in("64:ff9b:1::/48"):
		// A site chooses a prefix of 48, 56, 64 or 96 bits (RFC 8215), so the IPv4 address may be at any of four positions. A
		// candidate that begins or ends with 0 is dropped, because it overlaps the padding of another position.
		places := slices.DeleteFunc([]netip.Addr{
			v4(b[6], b[7], b[9], b[10]), v4(b[7], b[9], b[10], b[11]), v4(b[9], b[10], b[11], b[12]), last,
		}, func(a netip.Addr) bool { return a.As4()[0] == 0 || a.As4()[3] == 0 })
		if len(places) == 0 {
			places = append(places, last)
		}
		all = append(all, places...)
	}
	return all
}

// An addressScope describes from where an address can be reached.
type addressScope int

const (
	public  addressScope = iota // from everywhere
	private                     // from this site
	own                         // from this machine
)

// scopeOf returns the least public scope of the addresses that a connection to ip may arrive at.
func scopeOf(ip netip.Addr) (s addressScope) {
	for _, ip := range destinations(ip) {
		switch {
		case ip.IsLoopback(), ip.IsUnspecified():
			return own
		case ip.IsPrivate(), netip.MustParsePrefix("100.64.0.0/10").Contains(ip): // the latter belong to overlay networks
			s = private
		}
	}
	return s
}

// forbiddenAddress reports whether an address never has a registry, because it is link-local or belongs to a metadata
// service. The listed addresses are the services of Amazon, Google, Scaleway, Alibaba, Azure and Oracle that are not
// link-local.
func forbiddenAddress(ip netip.Addr) bool {
	return slices.ContainsFunc(destinations(ip), func(ip netip.Addr) bool {
		return ip.IsLinkLocalUnicast() || ip.IsMulticast() || slices.ContainsFunc([]string{
			"fd00:ec2::/32", "fd20:ce::/32", "fd00:42::42/128", "100.100.100.200/32", "168.63.129.16/32", "192.0.0.192/32",
		}, func(services string) bool { return netip.MustParsePrefix(services).Contains(ip) })
	})
}
