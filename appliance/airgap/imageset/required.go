package imageset

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/Masterminds/semver/v3"

	"skerry.dev/skerry/appliance/oci/olm"
)

// capabilities has the packages and APIs of the selected operators. OLM resolves requirements across all catalogs.
type capabilities struct {
	versions  map[string][]*semver.Version // by package
	apis      map[olm.Value]bool
	providers map[olm.Value]map[string]bool // the packages with each API, whether selected or not
}

// noteRequired adds a note for each package or API that a selected operator requires, and that none provides.
func noteRequired(s *Set, choices []*catalogSelection) {
	p := capabilities{map[string][]*semver.Version{}, map[olm.Value]bool{}, map[olm.Value]map[string]bool{}}
	for _, c := range choices {
		for name, all := range c.packages {
			selected := c.selected[name].bundles()
			for version, b := range all.bundles {
				p.add(name, b, slices.Contains(selected, version))
			}
		}
	}
	for _, c := range choices {
		for _, name := range slices.Sorted(maps.Keys(c.selected)) {
			for _, what := range p.unmet(c.packages[name], c.selected[name]) {
				s.note("%s: package %s requires %s, which is not selected: add it, unless the cluster has it", c.image, name, what)
			}
		}
	}
}

func (c capabilities) add(name string, b operatorBundle, selected bool) {
	if selected && b.version != nil {
		c.versions[name] = append(c.versions[name], b.version)
	}
	for _, property := range b.properties {
		if property.Type != olm.ProvidesAPI {
			continue
		}
		api := property.Value
		if c.providers[api] == nil {
			c.providers[api] = map[string]bool{}
		}
		c.providers[api][name] = true
		c.apis[api] = c.apis[api] || selected
	}
}

// unmet describes the unmet requirements of a selection. The APIs of one provider count as one requirement.
func (c capabilities) unmet(from *operatorPackage, s selection) (all []string) {
	for _, name := range s.bundles() {
		for _, property := range from.bundles[name].properties {
			switch v := property.Value; {
			case property.Type == olm.RequiresPackage && !c.hasVersion(v):
				all = append(all, strings.TrimSpace("package "+v.PackageName+" "+v.VersionRange))
			case property.Type != olm.RequiresAPI || c.apis[v]:
			case c.providers[v] == nil:
				all = append(all, fmt.Sprintf("an operator for %s/%s", v.Group, v.Version))
			default:
				providers := strings.Join(slices.Sorted(maps.Keys(c.providers[v])), " or ")
				all = append(all, fmt.Sprintf("%s/%s from package %s", v.Group, v.Version, providers))
			}
		}
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// hasVersion reports whether a required package is selected in a fitting version. Any version fits an unreadable range.
func (c capabilities) hasVersion(required olm.Value) bool {
	versions := c.versions[required.PackageName]
	within, err := semver.NewConstraint(required.VersionRange)
	if err != nil {
		return len(versions) > 0
	}
	within.IncludePrerelease = true // as in OLM
	return slices.ContainsFunc(versions, within.Check)
}
