package nodeconfig

import (
	"bytes"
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

// mirrorCA is the CA's file beside the hosts.toml of a mirror.
const mirrorCA = "skerry.crt"

// Lines of a hosts.toml.
const (
	onlyPull    = `capabilities = ["pull", "resolve"]` + "\n"
	onlyPush    = `capabilities = ["push"]` + "\n"
	pullAndPush = `capabilities = ["pull", "resolve", "push"]` + "\n"
	skipVerify  = "skip_verify = true\n"
)

// Each step of a pull waits this long for a node that drops packets. Old releases of containerd always wait 30 s. The
// time includes DNS, where a silent name server costs 5 s. Two round trips of 1.2 s on a satellite link must also fit.
const (
	dialTimeout = `dial_timeout = "8s"` + "\n"
	// Behind a gap, nothing follows the last node. So it outlasts two silent name servers.
	lastDialTimeout = `dial_timeout = "15s"` + "\n"
)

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
	if !s.Named {
		files = s.mirrorFiles(path.Join(dir, "_default"), mirrorCA, false)
	}
	for _, u := range s.Upstreams {
		if s.Named || u.closed() {
			files = append(files, s.mirrorFiles(path.Join(dir, u.Registry), mirrorCA, u.closed())...)
		}
	}
	return files
}

// mirrorFiles returns the CA under the name ca, and the hosts.toml, for one directory.
func (s Site) mirrorFiles(dir, ca string, closed bool) (files []File) {
	if s.CA != nil {
		files = append(files, File{Path: path.Join(dir, ca), Content: s.CA})
	}
	return append(files, File{Path: path.Join(dir, "hosts.toml"), Content: s.hostsTOML(ca, closed)})
}

// endpointHosts returns a directory for each endpoint, for images whose names begin with that endpoint. If no host of
// the default has such an image, containerd would ask the endpoint again without the CA, and report a certificate
// error in place of "not found". The CA must not be at the top of the default, where it would count for all registries.
func (s Site) endpointHosts(in string) (files []File) {
	for _, e := range s.Endpoints {
		trusted := s.CA == nil && !e.Plain
		if s.Named || s.closes(e.Host) || trusted {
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
func (s Site) hostsTOML(ca string, closed bool) []byte {
	server := ""
	if closed { // the last source has no reason to give up early
		server = fmt.Sprintf("\nserver = %q\n%s%s", s.Endpoints[0].URL(), onlyPull, s.caField(s.Endpoints[0], ca))
	}
	return append([]byte(Mark+server), s.mirrors(ca)...)
}

// mirrors returns a table of hosts.toml for each endpoint. ca is the name of the file with the CA.
func (s Site) mirrors(ca string) (tables []byte) {
	for _, e := range s.Endpoints {
		tables = withTable(tables, e.URL(), onlyPull+s.connectionFields(e, ca))
	}
	return tables
}

func (s Site) connectionFields(e Endpoint, ca string) string {
	if e == s.Endpoints[len(s.Endpoints)-1] {
		return s.caField(e, ca) + lastDialTimeout
	}
	return s.caField(e, ca) + dialTimeout
}

func (s Site) caField(e Endpoint, ca string) string {
	if s.CA == nil || e.Plain {
		return ""
	}
	return fmt.Sprintf("ca = %q\n", ca)
}

// withTable appends a host to a hosts.toml. TOML allows a name only once, so a repeated URL gets another spelling:
// URL/v2, then URL/v2/, and so on.
func withTable(hosts []byte, url, fields string) []byte {
	name, next := url, strings.TrimSuffix(url, "/v2")+"/v2"
	for bytes.Contains(hosts, fmt.Appendf(nil, "[host.%q]", name)) {
		name, next = next, next+"/"
	}

	hosts = fmt.Appendf(slices.Clip(hosts), "\n[host.%q]\n", name)
	for line := range strings.Lines(fields) {
		hosts = append(hosts, "  "+line...)
	}
	return hosts
}

// supersedes reports whether have is the planned content, or its form in older releases. There, a hosts.toml has no
// dial timeouts, and lacks docker's further tables.
func supersedes(planned, have []byte) bool {
	older := strings.NewReplacer("  "+dialTimeout, "", "  "+lastDialTimeout, "").Replace(string(planned))
	rest, found := strings.CutPrefix(older, string(have))
	if !found {
		return bytes.Equal(planned, have)
	}
	return rest == "" || strings.HasPrefix(rest, "\n[host.")
}
