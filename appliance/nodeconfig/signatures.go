package nodeconfig

import (
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
)

// A policy holds the fields of containers-policy.json(5) that this package needs.
type policy struct {
	Default    []requirement                       `yaml:"default"`
	Transports map[string]map[string][]requirement `yaml:"transports"`
}

type requirement struct {
	Type string `yaml:"type"`
}

// requires reports whether the policy requires signatures of the type kind for any images of a registry.
func (p policy) requires(kind, registry string) bool {
	has := func(all []requirement) bool { return slices.Contains(all, requirement{kind}) }
	scopes := p.Transports["docker"]
	for scope, all := range scopes {
		if has(all) && (scope == "" || below(scope, registry) || below(registry, scope)) {
			return true
		}
	}
	_, own := scopes[registry]
	return !own && has(p.Default)
}

// below reports whether name equals in or lies below it, as quay.io/team lies below quay.io.
func below(name, in string) bool { return name == in || strings.HasPrefix(name, in+"/") }

// signatureNotes returns notes on the registries whose images podman would refuse from this mirror, because it would
// not find their signatures. podman looks up containers-registries.d(5) by the mirror's name, not by the registry in
// the image's name.
func (pp podmanPaths) signatureNotes() (notes []string) {
	file := pp.mainFile("policy.json")
	var p policy
	text, _ := read(file)
	if decode(text, &p) != nil { // podman itself reports an invalid policy
		return nil
	}
	hosts := pp.hosts()
	settings := dropIns(pp.dirs("registries", ".d"), ".yaml")
	var lines, signed []string
	for _, host := range hosts {
		if !attachments(settings, host) {
			lines = append(lines, fmt.Sprintf("%q: {use-sigstore-attachments: true}", host))
		}
	}
	for _, registry := range pp.installed().prefixes() {
		if slices.Contains(hosts, registry) {
			continue
		}
		if p.requires("signedBy", registry) {
			notes = append(notes, fmt.Sprintf("%s requires GPG signatures for images of %s. "+
				"podman does not find them for images that come through a mirror, and rejects these: "+
				"name the other registries by --upstream",
				file, registry))
		}
		if p.requires("sigstoreSigned", registry) {
			signed = append(signed, registry)
		}
	}
	if len(lines) > 0 && len(signed) > 0 {
		notes = append(notes, fmt.Sprintf("%s requires signatures for images of %s. "+
			"To let podman and CRI-O find them here, save this line as a new .yaml file in %s:\ndocker: {%s}",
			file, strings.Join(signed, ", "), filepath.Join(pp.root, adminDir, "registries.d"), strings.Join(lines, ", ")))
	}
	return notes
}

// hosts returns the hosts of the installed mirrors.
func (pp podmanPaths) hosts() (all []string) {
	for _, table := range pp.installed().Registries {
		for _, mirror := range table.Mirrors {
			host, _, _ := strings.Cut(mirror.Location, "/")
			all = append(all, host)
		}
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// attachments reports whether podman looks for sigstore signatures next to the images of a host.
func attachments(files []string, host string) bool {
	type namespace struct {
		Use bool `yaml:"use-sigstore-attachments"`
	}
	for _, file := range files {
		var config struct {
			Default namespace            `yaml:"default-docker"`
			Docker  map[string]namespace `yaml:"docker"`
		}
		text, _ := read(file)
		if decode(text, &config) != nil {
			continue
		}
		for _, name := range slices.Sorted(maps.Keys(config.Docker)) {
			if config.Docker[name].Use && below(name, host) {
				return true
			}
		}
		if config.Default.Use {
			return true
		}
	}
	return false
}
