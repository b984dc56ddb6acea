package nodeconfig

import (
	"bytes"
	"path"
	"slices"
	"strings"
)

// Docker 29.1 and newer ask for the referrers of each attestation, and only at hosts with the capability referrers. If
// none of these responds, the pull fails. A file cannot name that capability, because older versions would ignore the
// entire file. A host without a list has all capabilities, but the first host that can push gets all pushes. So
// docker's hosts.toml for a registry has these tables, in this order (ADR 241):
//
//	the endpoints, and the machine's own mirrors  pull and resolve
//	the registry itself                           pull, resolve and push
//	the mirrors again, under another spelling     all capabilities
//
// The default cannot have this form, because it does not know the registry's name.

const (
	// hiddenCA is a name for the CA that only a hosts.toml leads to.
	hiddenCA = "skerry.pem"
	// noPushes is a path that the site does not serve. It takes the pushes for a closed upstream, so that they fail.
	// Otherwise they would land in the site, without the upstream's name.
	noPushes = "/upstream-is-closed"
)

// dockerHosts returns docker's files for other registries. [Site.completeDockerHosts] must follow.
func (s Site) dockerHosts() (files []File) {
	if !s.Named {
		files = s.mirrorFiles(path.Join(dockerDir, "_default"), mirrorCA, false)
	}

	for _, registry := range s.dockerRegistries() {
		for _, f := range s.mirrorFiles(path.Join(dockerDir, registry), s.dockerCA(registry), s.closes(registry)) {
			f.Optional = !s.wasChosen(registry)
			files = append(files, f)
		}
	}
	return files
}

// wasChosen reports whether the administrator has asked for a directory of a registry, by naming or closing it.
func (s Site) wasChosen(registry string) bool { return s.Named || s.closes(registry) }

// dockerCA returns the name of the CA's file in the directory of a registry. The classic store trusts each *.crt there
// for that registry. Pulls from a chosen registry may rely on this, but no other registry must gain that trust.
func (s Site) dockerCA(registry string) string {
	if s.wasChosen(registry) {
		return mirrorCA
	}
	return hiddenCA
}

// dockerRegistries returns the registries that get a hosts.toml of their own.
func (s Site) dockerRegistries() (all []string) {
	for _, u := range s.knownUpstreams() {
		all = append(all, u.Registry)
	}

	if !s.Named {
		if len(s.dockerd.mirrors) > 0 {
			all = append(all, hub)
		}
		all = append(all, s.dockerd.insecure...)
		all = slices.DeleteFunc(all, func(registry string) bool { return s.hasCAFor(registry) && !s.closes(registry) })
	}
	slices.Sort(all)
	return slices.Compact(all)
}

func (s Site) hasEndpoint(host string) bool {
	return slices.ContainsFunc(s.Endpoints, func(e Endpoint) bool { return e.Host == host })
}

// hasCAFor reports whether a host gets a directory from [Site.certs].
func (s Site) hasCAFor(host string) bool { return s.CA != nil && s.hasEndpoint(host) }

// completeDockerHosts adds the tables that follow the endpoints to each of docker's files for one registry.
func (s Site) completeDockerHosts(files []File) {
	for i, f := range files {
		registry := path.Base(path.Dir(f.Path))
		if f.Path != path.Join(dockerDir, registry, "hosts.toml") || registry == "_default" {
			continue
		}

		if s.closes(registry) {
			first := s.Endpoints[0]
			hosts := withTable(f.Content, first.URL()+noPushes, onlyPush+s.connectionFields(first, mirrorCA))
			files[i].Content = s.withUnrestrictedEndpoints(hosts, registry)
		} else {
			files[i].Content = s.withOpenRegistry(f.Content, registry)
		}
	}
}

// withOpenRegistry completes the hosts.toml of a registry that docker may contact.
func (s Site) withOpenRegistry(hosts []byte, registry string) []byte {
	url := "https://" + registry
	var mirrors []string
	if registry == hub {
		url, mirrors = "https://registry-1.docker.io", s.dockerd.mirrors
	}

	// With http and skip_verify, docker tries TLS first, and then plain HTTP.
	insecure := s.dockerd.isInsecure(registry)
	if insecure {
		url = "http://" + registry
	}
	if insecure && !strings.Contains(serverFields(hosts), "skip_verify =") {
		hosts = slices.Concat([]byte(Mark+skipVerify), hosts[len(Mark):])
	}
	fields := serverFields(hosts)

	for _, mirror := range mirrors {
		hosts = withTable(hosts, mirror, onlyPull+s.dockerd.mirrorFields(mirror, fields))
	}
	hosts = withTable(hosts, url, pullAndPush+fields)

	hosts = s.withUnrestrictedEndpoints(hosts, registry)
	for _, mirror := range mirrors {
		hosts = withTable(hosts, mirror, s.dockerd.mirrorFields(mirror, fields))
	}
	if insecure { // the implicit last host has only TLS
		hosts = withTable(hosts, url, fields)
	}
	return hosts
}

func (s Site) withUnrestrictedEndpoints(hosts []byte, registry string) []byte {
	for _, e := range s.Endpoints {
		hosts = withTable(hosts, e.URL(), s.connectionFields(e, s.dockerCA(registry)))
	}
	return hosts
}

// serverFields returns the settings for the connection to the registry itself. They stand above the first table.
func serverFields(hosts []byte) string {
	head, _, _ := bytes.Cut(hosts, []byte("\n[host."))
	var fields strings.Builder
	for line := range strings.Lines(string(head)) {
		key, _, _ := strings.Cut(line, " = ")
		if slices.Contains([]string{"ca", "client", "skip_verify", "dial_timeout"}, key) {
			fields.WriteString(line)
		}
	}
	return fields.String()
}
