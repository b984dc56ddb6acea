package nodeconfig

import (
	"encoding/json"
	"slices"

	"skerry.dev/skerry/appliance/plain"
)

// dockerDir is where docker looks for certificates. With the containerd image store, it also looks for host files
// there.
const dockerDir = "/etc/docker/certs.d"

// HubPath is the path of a mirror below which the site serves only images of Docker Hub (ADR 291). BuildKit may put it
// after /v2/, where it means the same.
const HubPath = "/" + hub

// docker returns the plan for both of docker's image stores. The classic store can mirror only docker.io, and reads the
// mirrors from daemon.json. The containerd store reads the same host files as containerd, and prefers them.
// https://docs.docker.com/engine/daemon/configure-registry/
func (s Site) docker() Plan {
	var daemon daemonJSON
	for _, e := range s.Endpoints {
		mirror := e.URL()
		if s.WithHubPath {
			mirror += HubPath
		}
		daemon.Mirrors = append(daemon.Mirrors, mirror)
	}
	p := Plan{
		Runtime: Docker,
		Files:   append(s.certs(dockerDir), s.dockerHosts()...),
		Notes: []string{
			"docker's classic image store can mirror docker.io only; other registries need the store of containerd " +
				`(docker info says "driver-type: io.containerd.snapshotter.v1"), or names that start with ` + s.Endpoints[0].Host,
			"run this again when the registry has images of another registry, " +
				"and after you change insecure-registries, registry-mirrors or certificates in " + dockerDir,
			"docker sends no credentials to a mirror, so its images must be public: for names that start with this " +
				"registry, run docker login " + plain.Command(s.Endpoints[0].Host),
		},
	}
	at := slices.IndexFunc(s.Upstreams, func(u Upstream) bool { return u.Registry == hub })
	switch {
	case s.Named && at < 0:
	case s.HubClosed:
		p.Notes = append(p.Notes, "no mirror is written for docker's classic image store: "+
			"docker sends no credentials for a mirror, and docker.io images require them here. Make the images public, "+
			"and run this again: skerry role grant system:image-puller --group "+
			"system:unauthenticated --on "+plain.Command(s.Hub()))
	default:
		text, _ := json.MarshalIndent(daemon, "", "  ") // encoding strings cannot fail
		p.Files = append(p.Files, File{Path: DockerFile, Content: append(text, '\n')})
		p.Notes = append(p.Notes, "if docker is logged in to Docker Hub, it sends those credentials to the mirror, "+
			"which rejects them: docker then pulls from Docker Hub")
		if s.WithHubPath {
			break
		}
		p.Notes = append(p.Notes, "docker's classic image store also gets this registry's own public images as those of "+
			"docker.io: to prevent that, run skerry node-config --install on a machine with docker 25 or newer")
		if at < 0 || !s.Upstreams[at].Offline && !s.Upstreams[at].ShortNames {
			p.Notes = append(p.Notes, "docker asks a mirror for an image without the name of its registry, "+
				"so of docker.io only official images, such as nginx, are fetched through, "+
				"unless the Upstream has shortNames: true")
		}
	}
	return p
}
