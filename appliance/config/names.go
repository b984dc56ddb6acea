package config

import (
	"fmt"
	"net"
	"strings"

	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/tls"
)

// nodeTextMax is the limit of the metadata for the name and the zone of a node, in bytes.
const nodeTextMax = 255

// bareNames returns names without the brackets around an IPv6 address, and without the last dot of a host name.
func bareNames(names []string) (bare []string) {
	for _, name := range names {
		if inner := strings.Trim(name, "[]"); name == "["+inner+"]" && net.ParseIP(inner) != nil {
			name = inner
		}
		bare = append(bare, strings.TrimSuffix(name, "."))
	}
	return bare
}

// nameConflicts returns what is wrong with the names of this node.
func (c Config) nameConflicts() (found []Conflict) {
	conflict := func(key, format string, args ...any) {
		found = append(found, Conflict{[]string{key}, fmt.Sprintf(format, args...)})
	}
	for _, name := range bareNames(c.Names) {
		if err := tls.CheckName(name); err != nil && (c.TLS == TLSSelf || c.TLS == TLSACME) { // others issue nothing
			conflict("name", "%v; give it without a scheme and without a port, such as registry.example.com", err)
		}
	}
	if plain.Line(c.Zone) != c.Zone {
		conflict("zone", "%q: expected the name of a zone, as in the label topology.kubernetes.io/zone", c.Zone)
	}
	for _, s := range [][2]string{{"node", c.Node}, {"zone", c.Zone}, {"advertise", c.Advertise}} {
		if len(s[1]) > nodeTextMax {
			conflict(s[0], "%d bytes are too long: expected at most %d", len(s[1]), nodeTextMax)
		}
	}
	return found
}
