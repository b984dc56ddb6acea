package nodeconfig

import (
	"bytes"
	"cmp"
	"fmt"
	"path"
	"path/filepath"
	"slices"
)

// Plan is like [Site.Plan], but keeps the pulls working that depend on the machine's own settings (I20).
func (m Machine) Plan(s Site, r Runtime) (Plan, error) {
	switch r {
	case Podman:
		return m.podmanPlan(s)
	case Docker:
		return m.dockerPlan(s), nil
	default:
		p := s.Plan(r)
		p.Files, p.warnings = m.keepOwnHostSettings(r, p.Files)
		p.Notes = append(p.Notes, linkNotes(p.Files)...)
		return p, nil
	}
}

func (m Machine) dockerPlan(s Site) Plan {
	var unread error
	s.dockerd, unread = m.readDockerdSettings(s)
	p := s.basicPlan(Docker)

	p.Files = slices.DeleteFunc(p.Files, func(f File) bool {
		dir := path.Dir(f.Path)
		if !f.Optional || !m.administratorsDir(dir) {
			return false
		}
		p.bypasses = append(p.bypasses, passedBy(filepath.Join("/", m.Root, dir), path.Base(dir)))
		return true
	})
	p.Files, p.warnings = m.keepOwnHostSettings(Docker, p.Files)
	s.completeDockerHosts(p.Files)

	p.Notes = append(p.Notes, linkNotes(p.Files)...)
	p.warnings = append(p.warnings, s.dockerd.rangeWarnings()...)
	if unread != nil {
		p.warnings = append(p.warnings, fmt.Sprintf("cannot keep docker's insecure registries and mirrors: %v; "+
			"correct the file, and run this command again", unread))
	}
	return p
}

// administratorsDir reports whether docker's directory for a registry exists, and is not the work of this package. Even
// an empty one has an effect. The [Mark] proves nothing, because an edited copy of the default also has it.
func (m Machine) administratorsDir(dir string) bool {
	file := path.Join(dir, "hosts.toml")
	hosts, _ := read(filepath.Join("/", m.Root, file)) // an unreadable file is left alone
	ours := exists(m.record(Docker, "ours", file)) || bytes.Contains(hosts, []byte(pullAndPush))
	if ours && bytes.HasPrefix(hosts, []byte(Mark)) {
		return false
	}
	return exists(filepath.Join("/", m.Root, dir))
}

func (m Machine) podmanPlan(s Site) (Plan, error) {
	signatures, err := m.readSignatureSettings()
	if err != nil {
		return Plan{}, err
	}
	s.ownTables = m.views()[0].earlierTables()
	s.scopes = map[string]map[string]bool{}
	for _, u := range s.knownUpstreams() {
		s.scopes[u.Registry] = signatures.mirroredScopes(u, s.Endpoints)
	}
	p := s.Plan(Podman)
	p.Files = append(signatures.files(), p.Files...) // first, so that no pull finds a mirror without them
	p.Problems = signatures.problems
	p.warnings = s.redirectWarnings()
	return p, nil
}

// redirectWarnings names each registry that the machine has replaced with another location.
func (s Site) redirectWarnings() (all []string) {
	for _, u := range s.knownUpstreams() {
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
func (m Machine) keepOwnHostSettings(r Runtime, files []File) (fitted []File, warnings []string) {
	for _, f := range files {
		if !bytes.HasPrefix(f.Content, []byte(Mark+"\n[host.")) {
			fitted = append(fitted, f)
			continue
		}

		hosts, err := m.withOwnHostSettings(r, f)
		if err != nil {
			fitted, warnings = append(fitted, f), append(warnings, err.Error())
			continue
		}
		fitted = append(fitted, m.withLinkedCAs(r, hosts)...)
	}
	return fitted, warnings
}

func (m Machine) withOwnHostSettings(r Runtime, f File) (_ File, err error) {
	hidden := "the certificates beside it"
	if fields := m.certificateFields(path.Dir(f.Path), "."); fields != "" { // such a registry never uses the default
		f.Content = slices.Concat([]byte(Mark+fields), f.Content[len(Mark):])
	} else {
		hidden = path.Join(path.Dir(f.Path), "../_default/hosts.toml")
		f.Content, err = m.withOwnDefault(f, hidden)
	}

	if err = cmp.Or(err, m.checkHosts(r, f)); err != nil {
		return f, fmt.Errorf("%s hides %s: %w; if pulls need these settings, correct them, "+
			"or replace this mirror with a hosts.toml of your own", f.Path, hidden, err)
	}
	return f, nil
}
