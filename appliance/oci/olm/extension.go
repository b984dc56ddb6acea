package olm

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/Masterminds/semver/v3"

	"skerry.dev/skerry/appliance/lazy"
)

// validSkipRange matches the ranges that OLM v1 can read. It ignores others, such as ^1.2.0 and >=1.2.
var validSkipRange = lazy.Regexp(`^ *((\|\||[<>=!]* *(\d+\.\d+\.\d+([-+][\w.+-]+)?|\d[\d.]*x[.x]*))( +|$))+$`)

// A Source is a ClusterCatalog of OLM v1.
type Source struct {
	Image    string
	Priority int64
	Catalog  Catalog
}

// A Resolution is what OLM v1 does with a ClusterExtension.
type Resolution struct {
	Steps []Bundle // the bundles that OLM installs, in their order
	// Chosen has the images of the catalogs that OLM prefers after the last step. OLM fails unless there is exactly one.
	Chosen []string
	// Rejected is the next bundle, if OLM fails because that bundle has a dependency.
	Rejected string
}

// A choice is a bundle that a source offers for the next step.
type choice struct {
	Bundle
	source   Source
	isUpdate bool // otherwise it has the installed version
}

// Resolve follows the rules of operator-controller 1.5.1, until it has nothing more to install, or fails.
func Resolve(s Subscription, sources []Source) (r Resolution) {
	seen := map[string]bool{s.Installed.Name: true}
	for {
		best := preferred(s, sources)
		r.Chosen = nil
		for _, c := range best {
			r.Chosen = append(r.Chosen, c.source.Image)
		}
		if len(best) != 1 {
			return r
		}

		next := best[0]
		if next.dependent { // OLM does not try another bundle
			r.Rejected = next.Name
			return r
		}
		if !next.isUpdate || seen[next.Name] {
			return r
		}

		seen[next.Name] = true
		s.Installed = next.Offer
		r.Steps = append(r.Steps, next.Bundle)
	}
}

// preferred returns the choices of the sources with the highest rank. Versions do not count between sources.
func preferred(s Subscription, sources []Source) (best []choice) {
	for _, source := range sources {
		if c, found := source.choose(s); found {
			best = append(best, c)
		}
	}
	if len(best) == 0 {
		return nil
	}

	rank := func(a, b choice) int {
		return cmp.Or(compareDeprecation(a, b), cmp.Compare(a.source.Priority, b.source.Priority))
	}
	top := slices.MaxFunc(best, rank)
	return slices.DeleteFunc(best, func(c choice) bool { return rank(c, top) < 0 })
}

// choose returns the best bundle among the installed version and its updates.
func (from Source) choose(s Subscription) (choice, bool) {
	p := from.Catalog[s.Package]
	installed, _ := semver.NewVersion(s.Installed.Version) // nil if none is installed

	var all []choice
	for _, e := range p.candidates(Subscription{Channels: s.Channels}) {
		v, err := semver.StrictNewVersion(p.Version(e.Name))
		if err != nil || p.versions[e.Name] == nil || !s.allows(v) {
			continue
		}
		if e.SkipRange != "" && !validSkipRange().MatchString(e.SkipRange) {
			e.SkipRange = ""
		}
		if isUpdate := s.Installed.leadsTo(e); isUpdate || v.Equal(installed) {
			all = append(all, choice{Bundle: p.bundle(e.Name), source: from, isUpdate: isUpdate})
		}
	}
	if len(all) == 0 {
		return choice{}, false
	}

	return slices.MaxFunc(all, func(a, b choice) int {
		byVersion := p.versions[a.Name].Compare(p.versions[b.Name])
		return cmp.Or(compareDeprecation(a, b), byVersion, strings.Compare(a.Name, b.Name))
	}), true
}

// compareDeprecation ranks a deprecated bundle lower.
func compareDeprecation(a, b choice) int {
	switch {
	case a.Deprecated == b.Deprecated:
		return 0
	case a.Deprecated:
		return -1
	}
	return 1
}

// allows reports whether OLM v1 finds a version in the range. A version with a suffix needs a range with a suffix.
func (s Subscription) allows(v *semver.Version) bool {
	if s.Range == "" {
		return true
	}
	r, err := semver.NewConstraint(s.Range)
	return err == nil && r.Check(v)
}

// RejectsSuffix reports whether only its suffix keeps a version out of the range.
func (s Subscription) RejectsSuffix(version string) bool {
	v, err := semver.NewVersion(version)
	return err == nil && !s.allows(v) && s.allows(semver.New(v.Major(), v.Minor(), v.Patch(), "", ""))
}

// RangeWithSuffixes returns the range of all versions with the same MAJOR.MINOR, or "" for an invalid version.
func RangeWithSuffixes(version string) string {
	v, err := semver.NewVersion(version)
	if err != nil {
		return ""
	}
	return fmt.Sprintf(">=%d.%d.0-0 <%d.%d.0-0", v.Major(), v.Minor(), v.Major(), v.Minor()+1)
}
