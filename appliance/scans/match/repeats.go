package match

import (
	"cmp"
	"slices"
	"strings"

	"skerry.dev/skerry/appliance/scans/inventory"
	"skerry.dev/skerry/appliance/scans/scan"
)

// withoutRepeats drops each package of an SBOM that another file has, so that its findings are counted once. It does
// not change the files, which images share.
func withoutRepeats(files []*inventory.File) []*inventory.File {
	if !slices.ContainsFunc(files, func(f *inventory.File) bool { return f.Kind == inventory.SBOM }) {
		return files
	}
	seen := map[packageIdentity]bool{}
	var kept, sboms []*inventory.File
	for _, f := range files {
		if f.Kind == inventory.SBOM {
			sboms = append(sboms, f)
			continue
		}
		kept = append(kept, f)
		for _, p := range f.Packages {
			seen[identityOf(f.Kind, p)] = true
			if f.Kind.System() { // an SBOM can also list source packages
				seen[packageIdentity{kind: f.Kind, name: p.Source}] = true
			}
		}
	}
	for _, f := range sboms {
		rest := *f
		rest.Packages = slices.DeleteFunc(slices.Clone(f.Packages), func(p inventory.Package) bool {
			id := identityOf(cmp.Or(p.Kind, f.Kind), p)
			repeated := seen[id]
			seen[id] = repeated || !f.Owned // an owned package is not matched, so it replaces no other
			return repeated
		})
		kept = append(kept, &rest)
	}
	return kept
}

// A packageIdentity is the same for a package in an SBOM, and for the installed one.
type packageIdentity struct {
	kind          inventory.Kind
	name, version string
}

func identityOf(kind inventory.Kind, p inventory.Package) packageIdentity {
	switch {
	case kind.System(): // the package list has the version that counts
		return packageIdentity{kind: kind, name: p.Name}
	case kind == inventory.Jar: // a probable jar has no group
		p.Name = p.Name[strings.IndexByte(p.Name, ':')+1:]
	case kind == inventory.Rust:
		kind = inventory.Cargo
	case kind == inventory.DotNet:
		kind = inventory.NuGet
	case kind == inventory.Composer:
		kind = inventory.Packagist
	}
	return packageIdentity{kind, scan.Fold(p.Name), strings.TrimPrefix(strings.TrimPrefix(p.Version, "go"), "v")}
}
