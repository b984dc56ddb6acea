package nodeconfig

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// Conflicts returns notes on other settings on the machine that conflict with the installed plan of a runtime. lost is
// true if these settings make some pulls bypass this registry.
func (m Machine) Conflicts(r Runtime) (notes []string, lost bool) {
	switch r {
	case Podman:
		return m.podmanConflicts()
	case Containerd:
		notes = m.ownHosts(ContainerdDir)
	case Docker:
		notes = m.ownHosts(dockerDir)
	case K3s, RKE2:
		notes = m.ownMirrors(r, "/etc/rancher/"+string(r)+"/registries.yaml")
	case K0s:
		setup, _ := m.K0s() // the caller has read it for the plan
		notes = m.ownHosts(cmp.Or(setup.Hosts, k0sHosts))
	case OpenShift, InstallConfig, Talos: // nothing is installed
	}
	return notes, len(notes) > 0
}

// passedBy returns the note for a registry that has its own settings. The runtime does not merge them with the default.
func passedBy(file, registry string) string {
	return fmt.Sprintf("%s has settings for %s alone: they take precedence, "+
		"so its images bypass this registry", file, registry)
}

// ownHosts returns a note for each host directory that was not installed by this package and overrides its default.
func (m Machine) ownHosts(dir string) (notes []string) {
	dir = filepath.Join("/", m.Root, dir)
	ours, _ := read(filepath.Join(dir, "_default", "hosts.toml")) // nil if the plan has no default
	others, _ := os.ReadDir(dir)
	for _, other := range others {
		name := other.Name()
		hosts, _ := read(filepath.Join(dir, name, "hosts.toml"))
		self := strings.Contains(string(ours), "//"+name+`"`)
		if ours != nil && name != "_default" && !self && !bytes.HasPrefix(hosts, []byte(Mark)) {
			notes = append(notes, passedBy(filepath.Join(dir, name), name))
		}
	}
	return notes
}

// ownMirrors returns a note for each mirror in registries.yaml whose pulls bypass this registry. Such a mirror either
// overrides the installed default "*", or rewrites names.
func (m Machine) ownMirrors(r Runtime, file string) (notes []string) {
	type config struct {
		Mirrors map[string]struct {
			Endpoint []string       `yaml:"endpoint"`
			Rewrite  map[string]any `yaml:"rewrite"`
		} `yaml:"mirrors"`
	}
	var ours, all config
	text, _ := read(m.record(r, "ours", file))
	wrong := decode(text, &ours)
	file = filepath.Join("/", m.Root, file)
	text, _ = read(file)
	if decode(text, &all) != nil || wrong != nil {
		return nil
	}
	for _, registry := range slices.Sorted(maps.Keys(all.Mirrors)) {
		mirror := all.Mirrors[registry]
		own := ours.Mirrors[registry]
		images := "images of " + registry
		if registry == "*" {
			images = "images of other registries"
		}
		_, every := ours.Mirrors["*"]
		through := slices.ContainsFunc(mirror.Endpoint, func(e string) bool { return slices.Contains(own.Endpoint, e) })
		switch {
		case through:
		case len(mirror.Rewrite) > 0 && (every || own.Endpoint != nil):
			notes = append(notes, fmt.Sprintf("%s has a rewrite for %q, which K3s would also apply to this registry: "+
				"%s bypass this registry. Remove the rewrite, and run this command again", file, registry, images))
		case every:
			notes = append(notes, passedBy(file, registry))
		}
	}
	return notes
}

// podmanConflicts is [Machine.Conflicts] for podman, whose settings may differ from user to user.
func (m Machine) podmanConflicts() (notes []string, lost bool) {
	for _, v := range m.views() {
		twice, passed := v.tablesTwice()
		hidden := v.shadowedFileNotes()
		lost = lost || passed || len(hidden) > 0
		if note := v.userFileNote(); note != "" {
			hidden = append(hidden, note)
		}
		for _, note := range slices.Concat(twice, hidden, v.userSignatureNotes()) {
			if !slices.Contains(notes, note) {
				notes = append(notes, note)
			}
		}
	}
	return notes, lost
}

// tablesTwice returns a note for each registry that has a table both in skerry.conf and in another file. podman uses
// only the table that it reads last, and prefers one for a part of the registry. lost is true if such a table is in the
// other file.
func (pp podmanPaths) tablesTwice() (notes []string, lost bool) {
	files := pp.registryFiles()
	own := pp.installed().prefixes()
	ours := slices.Index(files, pp.ownFile())
	for i, file := range files {
		conf, err := readRegistriesConf(file)
		if err != nil {
			notes = append(notes, err.Error())
		}
		for _, prefix := range conf.prefixes() {
			switch {
			case ours < 0 || i == ours:
			case i == 0 && slices.Contains(own, prefix) && pp.userFileNote() != "": // the version decides which counts
			case slices.Contains(own, prefix):
				lost = lost || i > ours
				last := files[max(i, ours)]
				notes = append(notes, fmt.Sprintf("%s has settings for %s, too: those in %s count", file, prefix, last))
			case slices.ContainsFunc(own, func(registry string) bool { return below(prefix, registry) }):
				lost = true
				notes = append(notes, passedBy(file, prefix))
			}
		}
	}
	return notes, lost
}

// userFileNote returns a note if a user's registries.conf makes podman skip skerry.conf, and "" otherwise.
func (pp podmanPaths) userFileNote() string {
	onlyNewer := pp.versions.Newer && !pp.versions.Older
	linked := exists(filepath.Join(pp.home, "registries.conf.d", filepath.Base(podmanFile)))
	if onlyNewer || linked || !pp.hasUserFile() || !exists(pp.ownFile()) {
		return ""
	}
	return fmt.Sprintf("%s hides the mirrors and blocks of %s from that user, before podman 6: move it into %[1]s.d/",
		filepath.Join(pp.home, "registries.conf"), pp.ownFile())
}

// shadowedFileNotes returns a note for each installed file that podman does not read, because a directory with
// precedence has the same name. Images then do not come through this registry.
func (pp podmanPaths) shadowedFileNotes() (notes []string) {
	check := func(ours string, dirs []string, with string) {
		at := slices.Index(dirs, filepath.Dir(ours))
		for _, dir := range dirs[:at] {
			other := filepath.Join(dir, filepath.Base(ours))
			if exists(ours) && exists(other) && (with == "" || len(glob(other, with)) == 0) {
				notes = append(notes, fmt.Sprintf("podman reads %s instead of %s: move it away", other, ours))
			}
		}
	}
	if !pp.versions.onlyOlder() {
		check(pp.ownFile(), pp.dirs("registries", ".conf.d"), "")
	}
	for _, host := range pp.hosts() {
		check(filepath.Join(pp.root, adminDir, "certs.d", host), pp.dirs("certs", ".d"), "*.crt")
	}
	return notes
}
