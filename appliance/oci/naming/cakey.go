package naming

import "strings"

// ipv6Key begins the [CAKey] of an IPv6 address.
const ipv6Key = "ipv6_"

// IsIPv6 reports whether host[:port], or a name that begins with it, has an IPv6 address.
func IsIPv6(host string) bool { return strings.HasPrefix(host, "[") }

// CAKey returns the key for host[:port] in a ConfigMap of CA certificates, such as registry.example..5000. A key cannot
// have colons or brackets. OpenShift defines no key for IPv6, so [fd00::2]:5000 becomes ipv6_fd00__2..5000.
func CAKey(host string) string {
	if IsIPv6(host) {
		address, port, _ := strings.Cut(host[1:], "]")
		host = ipv6Key + strings.ReplaceAll(address, ":", "_") + port
	}
	return strings.Replace(host, ":", "..", 1)
}

// IsCAKeyOf reports whether key is the [CAKey] of any spelling of host.
func IsCAKeyOf(key, host string) bool {
	name, port, hasPort := strings.Cut(key, "..")
	if address, ok := strings.CutPrefix(name, ipv6Key); ok && IsIPv6(host) {
		name = "[" + strings.ReplaceAll(address, "_", ":") + "]"
	}
	if hasPort {
		name += ":" + port
	}
	return SameHost(name, host)
}
