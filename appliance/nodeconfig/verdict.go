package nodeconfig

import (
	"fmt"
	"path"
	"path/filepath"
	"slices"
	"strings"
)

// A Program describes the runtime's program on a machine. The zero value means that it is unknown, or not installed.
type Program struct {
	Version string // of containerd, such as 2.1.4
	Dump    string // the output of containerd config dump; if empty, the configuration files are read
	Podman  PodmanVersions
}

// A Verdict says whether the files of a plan work on a machine.
type Verdict struct {
	NoEffect string   // names the files that the runtime does not read, and the remedy; "" if it reads them
	Notes    []string // on other settings of the machine
	Bypassed bool     // these settings make some pulls bypass this registry
}

// Judge returns the verdict on an installed plan. Both skerry node-config and the DaemonSet rely on it.
func (m Machine) Judge(p Plan, program Program) Verdict {
	m.podman = program.Podman
	v := Verdict{NoEffect: m.unreadFiles(p, program)}
	if !p.live {
		v.Notes, v.Bypassed = m.Conflicts(p.Runtime)
	} else if p.hasDefault() {
		v.Notes = m.ownHosts(p.Runtime.liveDir())
		v.Bypassed = len(v.Notes) > 0
	}
	for _, note := range slices.Concat(p.bypasses, m.otherSpellings(p)) {
		v.Bypassed = true
		if !slices.Contains(v.Notes, note) {
			v.Notes = append(v.Notes, note)
		}
	}
	v.Notes = slices.Concat(v.Notes, p.warnings, m.hiddenDockerHosts(p, program), m.daemonSetNotes(p.Runtime))
	return v
}

// unreadFiles returns [Verdict.NoEffect].
func (m Machine) unreadFiles(p Plan, program Program) string {
	if p.Runtime == Podman {
		if !p.live && m.views()[0].overridden() {
			return podmanFile + " has no effect, because other files override all its registries"
		}
		return ""
	}
	if p.Runtime != Containerd && !p.live {
		return "" // the runtime configures its containerd itself
	}

	dir := p.Runtime.liveDir()
	var advice []string
	if program.Dump != "" {
		advice = ContainerdAdvice(program, func(file string) string {
			text, _ := read(filepath.Join("/", m.Root, file)) // it only selects the wording
			return string(text)
		})
	} else if p.live || program.Version != "" || exists(filepath.Join("/", m.Root, containerdFile)) {
		if err := m.checkConfigPath(dir, program.Version); err != nil {
			advice = []string{err.Error()}
		}
	}
	if len(advice) == 0 {
		return ""
	}
	return fmt.Sprintf("the files in %s have no effect on this machine: %s", dir, advice[0])
}

// otherSpellings returns a note for each directory HOST_PORT_, which containerd prefers to the plan's HOST:PORT.
func (m Machine) otherSpellings(p Plan) (notes []string) {
	for _, f := range p.Files {
		dir, registry := path.Split(path.Dir(f.Path))
		at := strings.LastIndexByte(registry, ':')
		if at < 0 || f.Optional || path.Base(f.Path) != "hosts.toml" {
			continue
		}
		if other := filepath.Join("/", m.Root, dir, registry[:at]+"_"+registry[at+1:]+"_"); exists(other) {
			notes = append(notes, passedBy(other, registry))
		}
	}
	return notes
}

// hiddenDockerHosts returns a note for each host in docker's directory that containerd no longer reads. With a list of
// directories, the default in the first one hides the others.
func (m Machine) hiddenDockerHosts(p Plan, program Program) (notes []string) {
	root := filepath.Join("/", m.Root)
	config, _ := read(filepath.Join(root, containerdFile)) // unreadFiles reports the error
	if p.Runtime != Containerd || !p.hasDefault() || !strings.Contains(program.Dump+string(config), defaultHostDirs) {
		return nil
	}
	for _, dir := range glob(root, dockerDir+"/*") {
		own := m.configured(path.Join(dockerDir, filepath.Base(dir)))
		if own && !exists(filepath.Join(root, ContainerdDir, filepath.Base(dir))) {
			notes = append(notes, fmt.Sprintf("containerd no longer reads %s: copy it into %s", dir, ContainerdDir))
		}
	}
	return notes
}

// hasDefault reports whether a plan has a hosts.toml for all registries.
func (p Plan) hasDefault() bool {
	return slices.ContainsFunc(p.Files, func(f File) bool { return strings.Contains(f.Path, "/_default/") })
}

// overridden reports whether podman uses none of the tables in skerry.conf.
func (pp podmanPaths) overridden() bool {
	own, files := pp.installed().prefixes(), pp.registryFiles()
	if len(own) == 0 {
		return false
	}
	at := slices.Index(files, pp.ownFile())
	for _, file := range files[at+1:] {
		conf, _ := readRegistriesConf(file) // tablesTwice reports an invalid file
		own = slices.DeleteFunc(own, func(prefix string) bool { return slices.Contains(conf.prefixes(), prefix) })
	}
	return at < 0 || len(own) == 0
}
