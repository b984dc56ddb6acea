package match

import (
	"cmp"
	"context"
	"path"

	"skerry.dev/skerry/appliance/scans/inventory"
)

// unclearOwner is why a library has no findings, although its version has advisories.
const unclearOwner = "vulnerable version, unless the distribution has built and patched it"

// An installation is the operating system of an image.
type installation struct {
	system   osContext
	covered  bool                          // by the database
	packages map[string]*inventory.Package // of its own package manager, by their names
}

// originOf decides whose advisories apply to the libraries in a file (ADR 196). A distribution fixes a library without
// a change of its version, so the advisories of its language would repeat findings, or add false ones. But the
// advisories of a distribution say nothing about the package of a vendor.
//
//	the package that has installed the file                  origin         its libraries are
//	none, or one of a known third party                      vendor         matched
//	has the vendor or a maintainer of the distribution       distribution   only listed
//	has weaker signs, or advisories of the distribution      either         unassessed, if they would have findings
//	any other                                                vendor         matched
func (i *imageMatcher) originOf(ctx context.Context, f *inventory.File, os installation) inventory.Origin {
	switch owner := os.packages[f.Owner]; {
	case !f.Owned || !madeBy(os.system.Family, f.Vendor):
		return inventory.FromVendor
	case f.Owner == "": // the first readers stored no name
		return inventory.FromDistribution
	case owner == nil || !madeBy(os.system.Family, owner.Vendor):
		return inventory.FromVendor
	case owner.Origin == inventory.FromVendor && i.hasAdvisories(ctx, os.system, owner.Source):
		return inventory.FromEither
	default:
		return owner.Origin
	}
}

// A sourceKey is a source package in a release.
type sourceKey struct {
	system osContext
	name   string
}

// hasAdvisories reports whether the distribution has an advisory for any version of a source package.
func (m *Matcher) hasAdvisories(ctx context.Context, system osContext, source string) bool {
	key := sourceKey{system, source}
	has, known := m.advised[key]
	if !known && m.job.Database != "" {
		found, _, _ := system.detect(ctx, oldestVersion(source, "")) // after an error, its libraries are matched
		has = len(found) > 0
		m.advised[key] = has
	}
	return has
}

// listOwned adds the packages in a file that is or may be the distribution's, so that a search finds them.
func (i *imageMatcher) listOwned(ctx context.Context, f *inventory.File, origin inventory.Origin) {
	if f.Gap != nil && origin == inventory.FromEither {
		unread := inventory.Package{Name: path.Base(f.Path), Unassessed: f.Gap.Message}
		i.add(ctx, packageKey{Package: unread, kind: inventory.Program, file: f.Path})
	}
	for _, p := range f.Packages {
		it := packageKey{Package: p, kind: cmp.Or(p.Kind, f.Kind), file: f.Path}
		var doubt string
		if origin == inventory.FromEither {
			doubt = i.doubtAboutOwned(ctx, it)
		}
		it.Unassessed = doubt
		if doubt == "" {
			it.owner = cmp.Or(f.Owner, "the operating system")
		}
		i.add(ctx, it)
	}
}

// doubtAboutOwned returns why it matters who has built a library. It returns "" if the library is clean in either case.
func (i *imageMatcher) doubtAboutOwned(ctx context.Context, it packageKey) string {
	if it.kind == inventory.SBOM || it.kind.System() { // with such entries, a package of Wolfi describes itself
		return ""
	}
	if it.Unassessed == "" && !i.languages[languageOf(it.kind)] {
		return unknownLanguage
	}
	switch p, err := i.describe(ctx, it); {
	case err != nil:
		return "cannot be matched: " + clip(err.Error())
	case len(p.Findings) > 0:
		return unclearOwner
	default:
		return p.Unassessed
	}
}
