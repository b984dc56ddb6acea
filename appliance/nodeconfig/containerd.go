package nodeconfig

import (
	"fmt"
	"path"
	"slices"
	"strings"
)

// ContainerdDir is the directory for containerd's host files. The config_path of containerd must name it.
const ContainerdDir = "/etc/containerd/certs.d"

// shown warns that containerd sends the pull secret for an upstream to the mirror too.
const shown = "containerd also sends a pod's pull secret for another registry to this one, " +
	"where authentication fails: such pods bypass this registry unless its caches are public"

// podLogins says where containerd gets its logins.
const podLogins = "credentials come from the pull secrets of pods, or from the kubelet's credential provider"

// containerd returns the plan for containerd, which reads one directory for each registry and a default directory.
// https://github.com/containerd/containerd/blob/main/docs/hosts.md
func (s Site) containerd() Plan {
	return Plan{
		Runtime: Containerd,
		Files:   append(s.hosts(ContainerdDir), s.endpointHosts(ContainerdDir)...),
		Notes:   []string{podLogins, shown},
		Needs: `containerd looks there if its config_path is "` + ContainerdDir + `" and nothing else: some releases ` +
			"take a list of directories, their own default, for one name",
	}
}

// hosts returns containerd's host files below dir. They are a default for all registries unless Named is set, and a
// directory for each upstream that is named or closed. containerd sends the upstream's name in the query parameter ns.
func (s Site) hosts(dir string) (files []File) {
	add := func(name string, hosts []byte) {
		if s.CA != nil {
			files = append(files, File{Path: path.Join(dir, name, "skerry.crt"), Content: s.CA})
		}
		files = append(files, File{Path: path.Join(dir, name, "hosts.toml"), Content: hosts})
	}
	if !s.Named {
		add("_default", s.hostsTOML(false))
	}
	for _, u := range s.Upstreams {
		if s.Named || u.closed() {
			add(u.Registry, s.hostsTOML(u.closed()))
		}
	}
	return files
}

// endpointHosts returns a directory for each endpoint, for images whose names begin with that endpoint. If no host of
// the default has such an image, containerd would ask the endpoint again without the CA, and report a certificate
// error in place of "not found". The CA must not be at the top of the default, where it would count for all registries.
func (s Site) endpointHosts(in string) (files []File) {
	for _, e := range s.Endpoints {
		closed := slices.ContainsFunc(s.Upstreams, func(u Upstream) bool { return u.closed() && u.Registry == e.Host })
		if s.Named || closed || s.CA == nil && !e.Plain {
			continue
		}
		dir, ca := path.Join(in, e.Host), ""
		if !e.Plain { // skerry trust uses the same name, so that it can renew the file
			files = append(files, File{Path: path.Join(dir, "ca.crt"), Content: s.CA, Optional: true})
			ca = "ca = \"ca.crt\"\n"
		}
		hosts := fmt.Sprintf("%s\nserver = %q\n%s%s", Mark, e.URL(), ca, s.mirrors("ca.crt"))
		files = append(files, File{Path: path.Join(dir, "hosts.toml"), Content: []byte(hosts), Optional: true})
	}
	return files
}

// hostsTOML returns a hosts.toml that lists the endpoints as hosts. If no host has an image, containerd asks the
// server, which by default is the registry in the image's name. For a closed upstream, the server is the first
// endpoint. That endpoint is also listed as a host, because some releases of containerd require a host in each file.
func (s Site) hostsTOML(closed bool) []byte {
	server := ""
	if closed {
		server = fmt.Sprintf("\nserver = %q\n%s", s.Endpoints[0].URL(), s.hostFields("", s.Endpoints[0], "skerry.crt"))
	}
	return []byte(Mark + server + s.mirrors("skerry.crt"))
}

// mirrors returns a table of hosts.toml for each endpoint. ca is the name of the file with the CA.
func (s Site) mirrors(ca string) string {
	var b strings.Builder
	for _, e := range s.Endpoints {
		fmt.Fprintf(&b, "\n[host.%q]\n%s", e.URL(), s.hostFields("  ", e, ca))
	}
	return b.String()
}

func (s Site) hostFields(indent string, e Endpoint, ca string) string {
	fields := indent + "capabilities = [\"pull\", \"resolve\"]\n"
	if s.CA != nil && !e.Plain {
		fields += fmt.Sprintf("%sca = %q\n", indent, ca)
	}
	return fields
}
