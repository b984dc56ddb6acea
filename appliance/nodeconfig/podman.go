package nodeconfig

import (
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/distribution/reference"

	"skerry.dev/skerry/appliance/plain"
)

// podmanFile has the mirrors for podman.
const podmanFile = adminDir + "/registries.conf.d/skerry.conf"

// podman returns the plan for podman, buildah, skopeo and CRI-O. They all read containers-registries.conf(5) and
// containers-certs.d(5).
func (s Site) podman() Plan {
	s.Upstreams = s.knownUpstreams()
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
		scopes := s.scopes[u.Registry]
		if scopes == nil {
			scopes = map[string]bool{u.Registry: true}
		}
		for _, scope := range slices.Sorted(maps.Keys(scopes)) {
			if scopes[scope] {
				s.mirroredTable(u, scope).write(&b)
			} else {
				s.upstreamFirstTable(u, scope).write(&b)
			}
		}
	}
	return []byte(b.String())
}

// mirroredTable returns the table that leads from a part of an upstream to the endpoints. Unless the upstream is
// closed, the machine's previous sources follow.
func (s Site) mirroredTable(u Upstream, scope string) registryTable {
	table := registryTable{Prefix: scope, Blocked: u.closed()} // blocks the upstream, but not its mirrors
	table.Mirrors = s.endpointMirrors(u, scope)
	if u.closed() {
		return table
	}
	own := s.ownTable(scope)
	table.Insecure = own.Insecure
	isEndpoint := slices.ContainsFunc(s.Endpoints, func(e Endpoint) bool { return e.Host == u.Registry })
	table.Blocked = own.Blocked && !isEndpoint // a blocked endpoint would serve no mirror either
	for _, mirror := range own.Mirrors {
		if !slices.Contains(table.Mirrors, mirror) {
			table.Mirrors = append(table.Mirrors, mirror)
		}
	}
	return table
}

// upstreamFirstTable returns the table for a scope whose signatures podman may not find at the endpoints. They follow
// the machine's previous sources, because behind an air gap they are the only source.
func (s Site) upstreamFirstTable(u Upstream, scope string) registryTable {
	table := s.ownTable(scope)
	upstream := mirrorTable{Location: scope, Insecure: table.Insecure} // a block also applies to this entry
	table.Mirrors = slices.Concat(table.Mirrors, []mirrorTable{upstream}, s.endpointMirrors(u, scope))
	return table
}

func (s Site) endpointMirrors(u Upstream, scope string) (all []mirrorTable) {
	for _, e := range s.Endpoints {
		all = append(all, mirrorTable{Location: path.Join(e.Host, u.placeOf(scope)), Insecure: e.Plain})
	}
	return all
}

// ownTable returns a table with the sources that the machine has for a scope without skerry.conf.
func (s Site) ownTable(scope string) registryTable {
	own, rest := s.ownTables.closest(scope)
	table := registryTable{Prefix: scope, Blocked: own.Blocked}
	for _, mirror := range own.Mirrors {
		mirror.Location = strings.TrimRight(mirror.Location, "/") + rest
		if own.DigestsOnly {
			mirror.Pull = "digest-only"
		}
		table.Mirrors = append(table.Mirrors, mirror)
	}
	if own.Location == "" || own.Location == own.Prefix {
		table.Insecure = own.Insecure
	} else if !own.Blocked { // it becomes a mirror, because podman rejects two tables that disagree about a location
		location := strings.TrimRight(own.Location, "/") + rest
		table.Mirrors = append(table.Mirrors, mirrorTable{Location: location, Insecure: own.Insecure})
	}
	table.Mirrors = slices.DeleteFunc(table.Mirrors, mirrorTable.invalid)
	return table
}

// invalid reports whether podman cannot form an image name with the location. It then tries no other mirror either.
func (m mirrorTable) invalid() bool {
	_, err := reference.ParseNamed(m.Location + "/library/image")
	return err != nil
}

func (t registryTable) write(b *strings.Builder) {
	fmt.Fprintf(b, "\n[[registry]]\nprefix = %q\nlocation = %[1]q\n", t.Prefix)
	if t.Blocked {
		b.WriteString("blocked = true\n")
	}
	if t.Insecure {
		b.WriteString("insecure = true\n")
	}
	for _, mirror := range t.Mirrors {
		fmt.Fprintf(b, "\n[[registry.mirror]]\nlocation = %q\n", mirror.Location)
		if mirror.Insecure {
			b.WriteString("insecure = true\n")
		}
		if mirror.Pull != "" {
			fmt.Fprintf(b, "pull-from-mirror = %q\n", mirror.Pull)
		}
	}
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
