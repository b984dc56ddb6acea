package match

import (
	"context"
	"strings"

	"github.com/aquasecurity/trivy/pkg/detector/ospkg"
	"github.com/aquasecurity/trivy/pkg/detector/ospkg/driver"
	"github.com/aquasecurity/trivy/pkg/detector/ospkg/rootio"
	"github.com/aquasecurity/trivy/pkg/detector/ospkg/seal"
	fanal "github.com/aquasecurity/trivy/pkg/fanal/types"
	"github.com/aquasecurity/trivy/pkg/types"

	"skerry.dev/skerry/appliance/scans/inventory"
	"skerry.dev/skerry/appliance/scans/scan"
)

// An osContext is what decides the findings of a package of the operating system, besides the package.
type osContext struct {
	inventory.Release
	build   inventory.Build
	unknown bool // the database has no advisories for it
	// These suppliers patch packages. If an image has one such package, Trivy uses their driver for all.
	rootIO, seal bool
}

// assessSystem adds the packages of the operating system.
func (i *imageMatcher) assessSystem(
	ctx context.Context, release inventory.Release, files []*inventory.File,
) installation {
	i.result.OS, i.result.FixedOnly = release.String(), fixedOnly(release.Family)
	manager := managerOf(release.Family)
	packages := i.ownPackages(ctx, manager, files)
	switch {
	case manager == "" && release.Family != "":
		i.releaseGap(scan.UnknownRelease, osContext{Release: release})
	case manager != "" && len(packages) == 0:
		i.addGap(scan.NoPackages, "the image has %s, but no list of its packages", release)
	}
	buildOf := func(inventory.Package) inventory.Build { return inventory.Build{} }
	if release.Family == "redhat" || release.Family == "centos" {
		buildOf = inventory.Builds(i.layers)
	}
	s, arch := osContextOf(release, packages), commonArch(packages)
	covered, byName := len(packages) > 0, make(map[string]*inventory.Package, len(packages))
	for n, p := range packages {
		if build := buildOf(p); n == 0 || build != s.build {
			verdict := i.verdict(ctx, coverageKey{osContext{Release: s.Release, build: build}, arch})
			if verdict != "" {
				covered = false
				i.releaseGap(verdict, osContext{Release: release, build: build})
			}
			s.build, s.unknown = build, verdict == scan.UnknownRelease
		}
		i.add(ctx, packageKey{Package: p, kind: manager, system: s})
		byName[p.Name] = &packages[n]
	}
	return installation{system: s, covered: covered, packages: byName}
}

// ownPackages returns the packages in the lists of a package manager. It adds those in other lists as unassessed.
func (i *imageMatcher) ownPackages(
	ctx context.Context, manager inventory.Kind, files []*inventory.File,
) []inventory.Package {
	var own []inventory.Package
	why := thirdParty
	if manager == "" {
		why = unknownRelease
	}
	for _, f := range files {
		switch {
		case !f.Kind.System() || len(f.Packages) == 0:
		case len(own)+len(f.Packages) > systemMax:
			i.addGap(scan.OverLimit, "the operating system has more than %d packages", systemMax)
		case f.Kind == manager:
			own = append(own, f.Packages...)
		default:
			if i.result.OS == "" {
				i.addGap(scan.UnknownRelease, "the image has packages of an operating system, but no /etc/os-release")
			}
			for _, p := range f.Packages {
				p.Unassessed = why
				i.add(ctx, packageKey{Package: p, kind: f.Kind})
			}
		}
	}
	return own
}

func (i *imageMatcher) releaseGap(reason scan.Reason, s osContext) {
	switch {
	case reason == scan.NoDatabase: // the image has this gap already
	case reason == scan.EndOfLife:
		i.addGap(reason, "%s has reached its end of life, and gets no new advisories", s.Release)
	case s.build.ContentSets != "":
		i.addGap(reason, "the database has no advisories for %s with the content sets %.200s", s.Release, s.build.ContentSets)
	default:
		i.addGap(reason, "the database has no advisories for %s", s.Release)
	}
}

func osContextOf(release inventory.Release, packages []inventory.Package) osContext {
	s := osContext{Release: release}
	if s.Family == "debian" { // so that point releases share their packages
		s.Version, _, _ = strings.Cut(s.Version, ".")
	}
	list := make([]fanal.Package, 1)
	for _, p := range packages {
		list[0].Name, list[0].SrcName, list[0].Version = p.Name, p.Source, p.Version
		s.rootIO = s.rootIO || rootio.Supplier(s.os(), list) != nil
		s.seal = s.seal || seal.Supplier(s.os(), list) != nil
	}
	return s
}

// commonArch returns the architecture of most RPMs. Some distributions have no advisories for some architectures.
func commonArch(packages []inventory.Package) string {
	common, counts := "noarch", map[string]int{}
	for _, p := range packages {
		if p.Arch != "noarch" {
			counts[p.Arch]++
		}
		if counts[p.Arch] > counts[common] {
			common = p.Arch
		}
	}
	return common
}

// A coverageKey asks whether the database covers a release.
type coverageKey struct {
	osContext
	arch string
}

// verdict returns why a release is not covered, or "". Trivy does not tell whether it knows a release. But if it finds
// nothing in version 0 of openssl, curl and bash, it does not.
func (m *Matcher) verdict(ctx context.Context, p coverageKey) scan.Reason {
	if m.job.Database == "" {
		return scan.NoDatabase
	}
	if reason, known := m.verdicts[p]; known {
		return reason
	}
	reason := scan.UnknownRelease
	for _, name := range []string{"bash", "curl", "openssl"} {
		if found, ended, err := p.detect(ctx, oldestVersion(name, p.arch)); err == nil && len(found) > 0 {
			reason = ""
			if ended {
				reason = scan.EndOfLife
			}
			break
		}
	}
	m.verdicts[p] = reason
	return reason
}

// oldestVersion returns a package to which all advisories for its name apply.
func oldestVersion(name, arch string) inventory.Package {
	return inventory.Package{Name: name, Source: name, Version: "0", SourceVersion: "0", Arch: arch}
}

func (m *Matcher) matchSystem(ctx context.Context, it packageKey) ([]scan.Finding, error) {
	found, _, err := it.system.detect(ctx, it.Package)
	if err != nil && !it.system.unknown { // unknown content sets give an error, and have their gap
		return nil, err
	}
	return m.findingsOf(found), nil
}

func (c osContext) os() fanal.OS {
	os := fanal.OS{Family: fanal.OSType(c.Family), Name: c.Version}
	if c.RapidFort {
		os.Supplier = fanal.SupplierRapidFort
	}
	return os
}

// detect lets Trivy match one package. It also reports whether the release has reached its end of life.
func (c osContext) detect(ctx context.Context, p inventory.Package) ([]types.DetectedVulnerability, bool, error) {
	if strings.TrimSpace(c.Version) == "" {
		return nil, false, ospkg.ErrUnsupportedOS
	}
	target := types.ScanTarget{OS: c.os(), Packages: []fanal.Package{c.convert(p)}}
	if c.Repository != "" {
		target.Repository = &fanal.Repository{Family: target.OS.Family, Release: c.Repository}
	}
	detector, err := ospkg.NewDetector(target, ospkg.WithSupplier(c.supplier))
	if err != nil {
		return nil, false, err
	}
	return detector.Detect(ctx)
}

func (c osContext) supplier(os fanal.OS, _ []fanal.Package) driver.Driver {
	switch {
	case c.rootIO:
		return rootio.NewScanner(os.Family)
	case c.seal:
		return seal.NewScanner(os.Family)
	}
	return nil
}

// convert leaves the epoch in the version, because the drivers only join them again.
func (c osContext) convert(p inventory.Package) fanal.Package {
	converted := fanal.Package{Name: p.Name, SrcName: p.Source, Arch: p.Arch, Modularitylabel: p.Module}
	converted.Version, converted.Release, _ = strings.Cut(p.Version, "-")
	converted.SrcVersion, converted.SrcRelease, _ = strings.Cut(p.SourceVersion, "-")
	if !ofAnyDistribution(p.Vendor) {
		converted.Repository.Class = fanal.RepositoryClassThirdParty
	}
	if b := c.build; b != (inventory.Build{}) {
		converted.BuildInfo = &fanal.BuildInfo{ContentSets: strings.Fields(b.ContentSets), Nvr: b.NVR, Arch: b.Arch}
	}
	return converted
}
