package inventory

import (
	"cmp"
	"encoding/json"
	"path"
	"strings"

	"github.com/aquasecurity/trivy/pkg/dependency/parser/nodejs/packagejson"
)

// single returns a file that describes one package. If that has no name, the file is unassessed and not a gap: many
// libraries ship broken files for their own tests.
func single(kind Kind, file string, p Package) *File {
	if p.Name == "" {
		p = Package{Name: path.Base(file), Unassessed: "unreadable package data"}
	}
	return &File{Kind: kind, Packages: []Package{p}}
}

func readNode(name, text string) (*File, error) {
	var values map[string]json.RawMessage // unlike a struct, it does not take "Version" for "version"
	if json.Unmarshal([]byte(text), &values) != nil {
		return single(Node, name, Package{}), nil
	}
	var p Package
	_ = json.Unmarshal(values["name"], &p.Name) // anything but a string counts as empty
	_ = json.Unmarshal(values["version"], &p.Version)
	// Many such files only configure a directory of a package.
	installed := endsIn(name, "node_modules/"+p.Name+"/package.json")
	if p.Name == "" || !packagejson.IsValidName(p.Name) || p.Version == "" && !installed {
		return nil, nil
	}
	return single(Node, name, p), nil
}

// readPython reads the metadata of a wheel or an egg, which has the form of an e-mail.
func readPython(name, text string) (*File, error) {
	var p Package
	for line := range strings.Lines(text) {
		if line == "\n" || line == "\r\n" {
			break
		}
		switch key, value, _ := strings.Cut(line, ":"); strings.ToLower(key) {
		case "name":
			p.Name = cmp.Or(p.Name, strings.TrimSpace(value))
		case "version":
			p.Version = cmp.Or(p.Version, strings.TrimSpace(value))
		}
	}
	return single(Python, name, p), nil
}

// readRuby reads a specification as RubyGems writes it, with lines such as s.name = "rack".freeze.
func readRuby(name, text string) (*File, error) {
	_, block, _ := strings.Cut(text, "Gem::Specification.new")
	_, block, _ = strings.Cut(block, "|")
	spec, block, _ := strings.Cut(block, "|")
	values := fields(strings.ReplaceAll(block, ".freeze", ""))
	return single(Ruby, name, Package{Name: values[spec+".name"], Version: values[spec+".version"]}), nil
}

// readCargoLock reads the crates of a Rust project, as Cargo writes them. This includes those for its tests.
func readCargoLock(name, text string) (*File, error) {
	f := &File{Kind: Cargo}
	for _, block := range strings.Split(text, "[[package]]")[1:] {
		block, _, _ = strings.Cut(block, "\n[")
		values := fields(block)
		f.Packages = append(f.Packages, single(Cargo, name, Package{
			Name: values["name"], Version: values["version"],
		}).Packages...)
	}
	if len(f.Packages) == 0 {
		return single(Cargo, name, Package{}), nil
	}
	return f, nil
}
