package nodeconfig

import (
	"bytes"
	"cmp"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
)

// Plan is like [Site.Plan], but keeps the pulls working that depend on the machine's own settings (I20).
func (m Machine) Plan(s Site, r Runtime) (Plan, error) {
	if r != Podman {
		p := s.Plan(r)
		p.warnings = m.keepOwnHostSettings(r, p.Files)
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

// keepOwnHostSettings copies into each open mirror the administrator's settings that its hosts.toml hides. It returns
// a warning for each mirror where that is impossible.
func (m Machine) keepOwnHostSettings(r Runtime, files []File) (warnings []string) {
	for i, f := range files {
		if !bytes.HasPrefix(f.Content, []byte(Mark+"\n[host.")) {
			continue
		}

		var err error
		hidden := "the certificates beside it"
		if fields := m.certificateFields(path.Dir(f.Path)); fields != "" { // such a registry has never used the default
			f.Content = slices.Concat([]byte(Mark+fields), f.Content[len(Mark):])
		} else {
			hidden = path.Join(path.Dir(f.Path), "../_default/hosts.toml")
			f.Content, err = m.withOwnDefault(f.Content, hidden)
		}

		if err = cmp.Or(err, m.checkHosts(r, f)); err != nil {
			warnings = append(warnings, fmt.Sprintf("%s hides %s: %v; if pulls need these settings, correct them, "+
				"or replace this mirror with a hosts.toml of your own", f.Path, hidden, err))
			continue
		}
		files[i] = f
	}
	return warnings
}

// certificateFields returns the lines of a hosts.toml for the administrator's certificates in dir. containerd finds
// them by itself only in a directory without that file, and needs them for the fallback.
func (m Machine) certificateFields(dir string) string {
	dir = filepath.Join("/", m.Root, dir)
	var authorities, clients []string
	for _, file := range glob(dir, "*.crt") {
		if name := filepath.Base(file); name != "skerry.crt" {
			authorities = append(authorities, fmt.Sprintf("%q", name))
		}
	}

	for _, file := range glob(dir, "*.cert") {
		name := filepath.Base(file)
		key := strings.TrimSuffix(name, ".cert") + ".key"
		if _, err := os.Lstat(filepath.Join(dir, key)); err != nil { // a pod cannot follow each link
			key = name
		}
		clients = append(clients, fmt.Sprintf("[%q, %q]", name, key))
	}
	return tomlList("ca", authorities) + tomlList("client", clients)
}

// tomlList returns the line for a list of encoded values, or "" if there are none.
func tomlList(key string, values []string) string {
	if len(values) == 0 {
		return ""
	}
	return key + " = [" + strings.Join(values, ", ") + "]\n"
}
