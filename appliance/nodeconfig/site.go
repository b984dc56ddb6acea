package nodeconfig

import (
	"cmp"
	"path"
	"slices"
	"strings"
)

// A Site describes this registry from the view of the machines that pull from it.
type Site struct {
	Endpoints []Endpoint // at least one, in the order in which runtimes try them
	CA        []byte     // the endpoints' CA certificate in PEM; nil if the machines already trust it
	Upstreams []Upstream // the registries whose images the site caches or holds
	// ShortNames is true if the site has repositories whose names have no registry. Runtimes usually take such names for
	// images of Docker Hub.
	ShortNames bool
	HubClosed  bool // pulling images of Docker Hub from the site needs a login
	// WithHubPath is true if docker and the site both work with [HubPath]. An older docker would not start.
	WithHubPath bool
	// Named restricts the mirror to the Upstreams. Otherwise, runtimes that support a default mirror try the site first
	// for every registry, including upstreams that are added later.
	Named    bool
	Search   []string // the registries to search, in order, for an image name without a registry
	Catalogs []string // operator catalog images, such as quay.io/team/operator-index:v4.18; the oldest first
	K0s      K0sSetup // only for the plan of k0s, from [Machine.K0s]
	// ClusterCatalogs are the Catalogs that may also get a ClusterCatalog. They must be file-based.
	ClusterCatalogs  []string
	FilteredCatalogs []string // the Catalogs that offer only a part of the vendor's
	// ExtractDirs maps a catalog whose image has no program to the directory of its files.
	ExtractDirs map[string]string
	// RenamedCatalogs maps a catalog that bundles no longer update to the catalogs that they update instead.
	RenamedCatalogs map[string][]string
	// OperatorPrefixes maps a registry to the prefixes below which other tools have stored its operators.
	OperatorPrefixes map[string][]string
	Releases         []Release
	Updates          Updates

	// [Machine.Plan] sets these for podman.
	ownTables PullSources                // the machine's tables that skerry.conf overrides
	scopes    map[string]map[string]bool // for each registry, the prefixes, and whether the mirror comes first
	// [Machine.Plan] sets this for docker.
	dockerd dockerdSettings
}

// An Endpoint is the address of one node of the registry.
type Endpoint struct {
	Host  string // host[:port]
	Zone  string // "" for none
	Plain bool   // HTTP without TLS
}

// URL returns the endpoint's URL, without a path.
func (e Endpoint) URL() string {
	if e.Plain {
		return "http://" + e.Host
	}
	return "https://" + e.Host
}

// An Upstream is a registry that the site caches. The site has its images in repositories that begin with Name.
type Upstream struct {
	Name     string // for example quay.io
	Registry string // the host[:port] in the names of its images; usually equal to Name
	// Offline is true if the upstream is unreachable. A runtime that supports it then never contacts the upstream, and
	// reports a missing image at once instead of waiting for a connection.
	Offline bool
	// NoFallback keeps runtimes from the upstream like Offline, but the site still fetches from it.
	NoFallback bool
	// ShortNames is true if the site also fetches names without a registry from this upstream.
	ShortNames bool
	Cache      bool // false if the site only holds images of the registry, without an Upstream object
}

// closed reports whether runtimes must not contact the upstream.
func (u Upstream) closed() bool { return u.Offline || u.NoFallback }

// closes reports whether runtimes must not contact a registry.
func (s Site) closes(registry string) bool {
	return slices.ContainsFunc(s.Upstreams, func(u Upstream) bool { return u.closed() && u.Registry == registry })
}

// knownUpstreams returns the upstreams, and Docker Hub if the site has images without a registry in their names.
func (s Site) knownUpstreams() []Upstream {
	isHub := func(u Upstream) bool { return u.Registry == hub }
	if s.ShortNames && !s.Named && !slices.ContainsFunc(s.Upstreams, isHub) {
		return append(slices.Clip(s.Upstreams), Upstream{Name: hub, Registry: hub})
	}
	return s.Upstreams
}

// placeOf returns the name that a part of the upstream, such as quay.io/team, has in the site.
func (u Upstream) placeOf(scope string) string { return u.Name + strings.TrimPrefix(scope, u.Registry) }

// Fetches reports whether the site can fetch absent images of a repository, such as quay.io/team/app.
func (s Site) Fetches(repository string) bool {
	return slices.ContainsFunc(s.Upstreams, func(u Upstream) bool {
		return u.Cache && !u.Offline && strings.HasPrefix(repository, u.Registry+"/")
	})
}

// hub is the default registry for image names without a host.
const hub = "docker.io"

// Hub returns the prefix of the site's repositories that hold images of Docker Hub.
func (s Site) Hub() string {
	for _, u := range s.Upstreams {
		if u.Registry == hub {
			return u.Name
		}
	}
	return hub
}

// Near returns the endpoints in the order for a machine in a zone: first the endpoints of that zone, then the others.
// Each group is sorted by host, so that the order is stable.
func Near(zone string, all []Endpoint) []Endpoint {
	far := func(e Endpoint) int {
		if zone != "" && e.Zone == zone {
			return 0
		}
		return 1
	}
	return slices.SortedFunc(slices.Values(all), func(a, b Endpoint) int {
		return cmp.Or(far(a)-far(b), strings.Compare(a.Host, b.Host))
	})
}

// A Runtime is a program that pulls images, or a family of programs that share their configuration files.
type Runtime string

// The runtimes.
const (
	Containerd Runtime = "containerd"
	Podman     Runtime = "podman" // also buildah, skopeo and CRI-O
	Docker     Runtime = "docker"
	K3s        Runtime = "k3s"
	RKE2       Runtime = "rke2"
	K0s        Runtime = "k0s"
	Talos      Runtime = "talos"     // configured with its API, not with files
	OpenShift  Runtime = "openshift" // configured with API objects, not with files
)

// InstallConfig is the installer of OpenShift. It is not among the [Runtimes], because it runs on no machine of a
// cluster.
const InstallConfig Runtime = "install-config"

// Runtimes returns all runtimes.
func Runtimes() []Runtime {
	return []Runtime{Containerd, Podman, Docker, K3s, RKE2, K0s, Talos, OpenShift}
}

// Effect returns a text that explains how the runtime picks up changed files, and how this affects running workloads.
func (r Runtime) Effect() string {
	switch r {
	case Containerd:
		return "nothing restarts: containerd reads its files at each pull"
	case Podman:
		return "nothing restarts: podman, buildah and skopeo read their files each time, " +
			"CRI-O on reload (systemctl reload crio)"
	case Docker:
		return "nothing restarts: docker reads daemon.json on reload (systemctl reload docker)"
	case K3s, RKE2:
		units := "k3s, or k3s-agent"
		if r == RKE2 {
			units = "rke2-server, or rke2-agent"
		}
		return "restart " + string(r) + " on each machine (systemctl restart " + units + "): its pods keep running; " +
			"an API server on the machine is unavailable for a few seconds"
	case K0s:
		return "k0s restarts its containerd automatically when a file in " + k0sDir + " changes: containers keep running"
	case Talos:
		return "no machine reboots: Talos applies mirrors and certificates while it runs"
	case OpenShift:
		return "the Machine Config Operator rolls the sets out: adding an ImageDigestMirrorSet drains no node; " +
			"adding an ImageTagMirrorSet, and changing or deleting either, drains the nodes one after the other, " +
			"and restarts them in some releases"
	case InstallConfig:
		return "append these fields to install-config.yaml, for OpenShift 4.14 and newer"
	}
	return ""
}

// A Plan holds the files for a runtime, and notes that the administrator should read before the installation.
type Plan struct {
	Runtime Runtime
	Files   []File // in the order of writing
	Notes   []string
	Needs   string // a requirement on the machine's own configuration, or ""
	// Problems name the images that the machine's signature policy does not accept from a mirror.
	Problems []string

	live     bool     // the plan is from [Machine.InstallLive]
	warnings []string // on the administrator's settings that the files hide
	bypasses []string // notes on the mirrors that were left out for the administrator's own files
}

// A File is one file of a plan. A JSON or YAML file is merged into the existing file. A file that begins with [Mark]
// never replaces a file without the mark.
type File struct {
	Path    string // absolute; "" for API objects, and for the patch of Talos
	Content []byte
	// Optional is true for a file in a directory for one host. It is not installed if the administrator, or skerry trust,
	// has configured that host already.
	Optional bool

	original string // if set, the file becomes a hard link to this CA of the administrator
}

// Shared reports whether other programs write the file too.
func (f File) Shared() bool {
	return slices.Contains([]string{".json", ".yaml"}, path.Ext(f.Path))
}

// Mark is the first line of the files that this package owns. It distinguishes them from an administrator's files at
// the same paths.
const Mark = "# Written by skerry node-config.\n"

// Plan returns the configuration that makes a runtime pull through the site. It panics if the runtime is unknown.
// The site must have passed [Site.Check].
func (s Site) Plan(r Runtime) Plan {
	p := s.basicPlan(r)
	if r == Docker {
		s.completeDockerHosts(p.Files)
	}
	return p
}

// basicPlan returns a plan in which each hosts.toml has only the endpoints.
func (s Site) basicPlan(r Runtime) Plan {
	var notes []string
	if r.rejectsIPv6() {
		s, notes = s.withoutIPv6Registries()
	}
	p := s.planFor(r)
	p.Notes = slices.Concat(p.Notes, notes, s.fallbackNotes(r))
	return p
}

func (s Site) planFor(r Runtime) Plan {
	switch r {
	case Containerd:
		return s.containerd()
	case Podman:
		return s.podman()
	case Docker:
		return s.docker()
	case K3s, RKE2:
		return s.rancher(r)
	case K0s:
		return s.k0s()
	case Talos:
		return s.talos()
	case OpenShift:
		return s.openshift()
	case InstallConfig:
		return s.installConfig()
	}
	panic("nodeconfig: there is no runtime " + string(r))
}
