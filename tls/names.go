package tls

import (
	"fmt"
	"net"
	"os"
	"slices"
	"strings"
)

// LocalNames returns the names of this machine: localhost, the loopback addresses, the host name and the addresses of
// the interfaces. Link-local addresses are left out, because they need a zone. The hosts of the given addresses,
// host:port, are names of this machine, too, unless they stand for all interfaces.
func LocalNames(addresses ...string) []string {
	names := []string{"localhost", "127.0.0.1", "::1"}
	for _, a := range addresses {
		host, _, _ := net.SplitHostPort(a)
		ip := net.ParseIP(host)
		if ip != nil && !ip.IsUnspecified() || ip == nil && checkName(strings.ToLower(host)) == nil {
			names = append(names, host)
		}
	}
	if h, err := os.Hostname(); err == nil && checkName(strings.ToLower(h)) == nil {
		names = append(names, h)
	}
	ips, _ := interfaceNames() // the status of the certificate has the error
	return append(names, ips...)
}

// interfaceNames returns the IP addresses at which other machines can reach this one.
func interfaceNames() (names []string, err error) {
	interfaces, err := net.InterfaceAddrs()
	if err != nil {
		return nil, fmt.Errorf("the certificate lacks the IP addresses of this machine, which cannot be listed: %w; "+
			"in a systemd unit, add RestrictAddressFamilies=AF_NETLINK", err)
	}
	for _, a := range interfaces {
		n, ok := a.(*net.IPNet)
		if ok && !n.IP.IsLinkLocalUnicast() && !n.IP.IsLoopback() {
			names = append(names, n.IP.String())
		}
	}
	return names, nil
}

// CheckName returns an error if a certificate cannot have name, which is a host name or an IP address.
func CheckName(name string) error {
	_, err := normalize([]string{name})
	return err
}

// normalize checks names and returns them in lower case, sorted and without duplicates.
func normalize(names []string) ([]string, error) {
	out := make([]string, 0, len(names))
	for _, n := range names {
		if ip := net.ParseIP(n); ip != nil {
			out = append(out, ip.String())
			continue
		}
		n = strings.ToLower(n)
		if err := checkName(n); err != nil {
			return nil, err
		}
		out = append(out, n)
	}
	slices.Sort(out)
	return slices.Compact(out), nil
}

// checkName returns an error if n cannot be a host name in a certificate. A name consists of ASCII labels; the first
// may be "*".
func checkName(n string) error {
	bad := fmt.Errorf("%q is not a host name or an IP address", n)
	if n == "" || len(n) > 253 {
		return bad
	}
	rest, _ := strings.CutPrefix(n, "*.")
	for label := range strings.SplitSeq(rest, ".") {
		if label == "" || len(label) > 63 || label[0] == '-' || label[len(label)-1] == '-' ||
			strings.Trim(label, "abcdefghijklmnopqrstuvwxyz0123456789-_") != "" {
			return bad
		}
	}
	return nil
}
