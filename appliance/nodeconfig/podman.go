package nodeconfig

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"skerry.dev/skerry/appliance/plain"
)

// podmanFile has the mirrors for podman.
const podmanFile = adminDir + "/registries.conf.d/skerry.conf"

// podman returns the plan for podman, buildah, skopeo and CRI-O. They all read containers-registries.conf(5) and
// containers-certs.d(5).
func (s Site) podman() Plan {
	isHub := func(u Upstream) bool { return u.Registry == hub }
	if s.ShortNames && !s.Named && !slices.ContainsFunc(s.Upstreams, isHub) {
		s.Upstreams = append(slices.Clip(s.Upstreams), Upstream{Name: hub, Registry: hub})
	}
	files := s.certs(adminDir + "/certs.d")
	if len(s.Upstreams) > 0 || len(s.Endpoints) > 1 || len(s.Search) > 0 {
		files = append(files, File{
			Path: podmanFile, Content: s.registriesConf(),
		})
	}
	return Plan{
		Runtime: Podman,
		Files:   files,
		Notes: []string{
			"run this again when the registry has images of another registry: there is no entry for all registries",
			"to store credentials, run podman login " + plain.Command(s.Endpoints[0].Host),
			"CRI-O needs credentials in its global_auth_file, because it does not send a pod's pull secret to a mirror",
		},
	}
}

// registriesConf returns a registries.conf with a table for each upstream. If no mirror has an image, podman asks the
// upstream itself. With several endpoints, each endpoint also gets a table, so that the others can serve its images.
func (s Site) registriesConf() []byte {
	var b strings.Builder
	b.WriteString(Mark)
	if len(s.Search) > 0 {
		fmt.Fprintf(&b, "unqualified-search-registries = [\"%s\"]\n", strings.Join(s.Search, `", "`))
	}
	tables := s.Upstreams
	if len(s.Endpoints) > 1 {
		tables = slices.Clone(tables)
		for _, e := range s.Endpoints {
			tables = append(tables, Upstream{Registry: e.Host})
		}
	}
	for _, u := range tables {
		fmt.Fprintf(&b, "\n[[registry]]\nprefix = %q\nlocation = %[1]q\n", u.Registry)
		if u.closed() {
			b.WriteString("blocked = true\n") // blocks the upstream, but not its mirrors
		}
		for _, e := range s.Endpoints {
			fmt.Fprintf(&b, "\n[[registry.mirror]]\nlocation = %q\n", path.Join(e.Host, u.Name))
			if e.Plain {
				b.WriteString("insecure = true\n")
			}
		}
	}
	return []byte(b.String())
}

// certs returns the CA certificate for each TLS endpoint, in docker's directory layout below dir.
func (s Site) certs(dir string) (files []File) {
	for _, e := range s.Endpoints {
		if s.CA != nil && !e.Plain {
			files = append(files, File{Path: path.Join(dir, e.Host, "ca.crt"), Content: s.CA})
		}
	}
	return files
}
