package nodeconfig

import (
	"bytes"
	"fmt"
	"path"
	"path/filepath"
	"slices"
	"strings"
)

// Plan is like [Site.Plan], but keeps the pulls working that depend on the machine's own settings (I20).
func (m Machine) Plan(s Site, r Runtime) (Plan, error) {
	if r != Podman {
		p := s.Plan(r)
		m.keepCertificates(p.Files)
		p.warnings = m.keepOwnDefault(p.Files)
		return p, nil
	}

	signatures, err := m.readSignatureSettings()
	if err != nil {
		return Plan{}, err
	}
	s.ownTables = m.views()[0].earlierTables()
	s.scopes = map[string]map[string]bool{}
	for _, u := range s.podmanUpstreams() {
		s.scopes[u.Registry] = signatures.mirroredScopes(u, s.Endpoints)
	}
	p := s.Plan(r)
	p.Files = append(signatures.files(), p.Files...) // first, so that no pull finds a mirror without them
	p.Problems = signatures.problems
	p.warnings = s.redirectWarnings()
	return p, nil
}

// redirectWarnings names each registry that the machine has replaced with another location.
func (s Site) redirectWarnings() (all []string) {
	for _, u := range s.podmanUpstreams() {
		own, _ := s.ownTables.closest(u.Registry)
		if s.scopes[u.Registry][u.Registry] && own.Location != "" && own.Location != own.Prefix {
			all = append(all, fmt.Sprintf("this machine redirects %s to %s, but Skerry now comes first, and may have other "+
				"images under these names: to keep the redirect, name the other registries by --upstream",
				u.Registry, own.Location))
		}
	}
	return all
}

// earlierTables returns the tables that skerry.conf can override.
func (pp podmanPaths) earlierTables() (s PullSources) {
	for i, file := range pp.registryFiles() {
		if i == 0 || filepath.Base(file) < path.Base(podmanFile) {
			conf, _ := readRegistriesConf(file) // tablesTwice reports an invalid file
			s.tables = slices.Concat(s.tables, conf.version1Tables(), conf.Registries)
		}
	}
	return s
}

// keepCertificates adds the administrator's certificates for a registry to its hosts.toml. containerd finds them by
// itself only in a directory without that file, and needs them for the fallback.
func (m Machine) keepCertificates(files []File) {
	for i, f := range files {
		if !bytes.HasPrefix(f.Content, []byte(Mark+"\n[host.")) {
			continue
		}
		dir := filepath.Join("/", m.Root, path.Dir(f.Path))
		var authorities, clients []string
		for _, file := range glob(dir, "*.crt") {
			if name := filepath.Base(file); name != "skerry.crt" {
				authorities = append(authorities, fmt.Sprintf("%q", name))
			}
		}
		for _, file := range glob(dir, "*.cert") {
			name := filepath.Base(file)
			key := strings.TrimSuffix(name, ".cert") + ".key"
			if !exists(filepath.Join(dir, key)) {
				key = name
			}
			clients = append(clients, fmt.Sprintf("[%q, %q]", name, key))
		}
		head := Mark + tomlList("ca", authorities) + tomlList("client", clients)
		files[i].Content = slices.Concat([]byte(head), f.Content[len(Mark):])
	}
}

// tomlList returns the line for a list of encoded values, or "" if there are none.
func tomlList(key string, values []string) string {
	if len(values) == 0 {
		return ""
	}
	return key + " = [" + strings.Join(values, ", ") + "]\n"
}
