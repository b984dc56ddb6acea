package nodeconfig

import (
	"fmt"

	"skerry.dev/skerry/appliance/oci/naming"
)

// rejectsIPv6 reports whether a runtime uses the library containers/image. That library cannot parse an image name with
// an IPv6 address. One such mirror fails all pulls from its registry, without an attempt at the upstream.
func (r Runtime) rejectsIPv6() bool { return r == Podman || r == OpenShift || r == InstallConfig }

// Check returns an error if one of the runtimes cannot use the endpoints.
func (s Site) Check(runtimes ...Runtime) error {
	for _, r := range runtimes {
		for _, e := range s.Endpoints {
			if r.rejectsIPv6() && naming.IsIPv6(e.Host) {
				return fmt.Errorf("%s cannot use the IPv6 address %s in image names: give each node a name in DNS or "+
					"/etc/hosts, add it to the node's setting name, and specify it with --host NAME:PORT", r, e.Host)
			}
		}
	}
	return nil
}

// withoutIPv6Registries returns the site without the other registries that have an IPv6 address, and a note for each.
func (s Site) withoutIPv6Registries() (_ Site, notes []string) {
	var kept []Upstream
	for _, u := range s.Upstreams {
		if naming.IsIPv6(u.Registry) {
			notes = append(notes, "there is no entry for "+u.Registry+", because image names cannot have an IPv6 address here")
		} else {
			kept = append(kept, u)
		}
	}
	s.Upstreams = kept
	return s, notes
}
