package inventory

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"
)

// dotNetDeps is the content of NAME.deps.json. The key of a library is NAME/VERSION.
type dotNetDeps struct {
	RuntimeTarget struct{ Name string }
	Targets       map[string]map[string]dotNetAssets
	Libraries     map[string]struct{ Type string }
}

// dotNetAssets says which kinds of files a library adds to a program.
type dotNetAssets struct{ Runtime, RuntimeTargets, Native *struct{} }

// readDotNet reads the NuGet packages of a .NET program, including the runtime of a self-contained one.
func readDotNet(_, text string) (*File, error) {
	f := &File{Kind: DotNet}
	var deps dotNetDeps
	if json.Unmarshal([]byte(text), &deps) != nil || deps.Libraries == nil {
		return f, errList
	}
	var err error
	for _, key := range slices.Sorted(maps.Keys(deps.Libraries)) {
		switch name, version, _ := strings.Cut(strings.TrimPrefix(key, "runtimepack."), "/"); {
		case name == "" || deps.Libraries[key].Type == "":
			err = errList
		case deps.installs(key):
			f.Packages = append(f.Packages, Package{Name: name, Version: version})
		}
	}
	return f, err
}

// installs reports whether a library is a package whose files the program has. Other packages only serve its build.
func (d dotNetDeps) installs(key string) bool {
	if kind := strings.ToLower(d.Libraries[key].Type); kind != "package" && kind != "runtimepack" {
		return false
	}
	assets, known := d.Targets[d.RuntimeTarget.Name][key]
	return !known || assets != dotNetAssets{}
}
