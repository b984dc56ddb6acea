package match

import (
	"fmt"
	"slices"
	"strings"

	"github.com/aquasecurity/trivy-db/pkg/db"
	"github.com/aquasecurity/trivy-db/pkg/ecosystem"
	dbtypes "github.com/aquasecurity/trivy-db/pkg/types"
	"github.com/aquasecurity/trivy-db/pkg/vulnsrc/vulnerability"
	"github.com/aquasecurity/trivy/pkg/detector/library/compare"
	"github.com/aquasecurity/trivy/pkg/types"

	"skerry.dev/skerry/appliance/lazy"
	"skerry.dev/skerry/appliance/scans/inventory"
)

// An ordering rewrites a version, so that its order by semantic versioning is the order of its package manager. Trivy
// has no rules for Composer and NuGet.
type ordering func(version string) string

// orderingOf returns nil if Trivy knows the order.
func orderingOf(kind inventory.Kind) ordering {
	switch kind {
	case inventory.Composer, inventory.Packagist:
		return composerOrdering
	case inventory.DotNet, inventory.NuGet:
		return strings.ToLower // beta.1 is before RC.1, and beta10 is before beta9
	default:
		return nil
	}
}

var (
	composerVersion = lazy.Regexp(
		`^v?(\d+(?:\.\d+){0,3})[._-]?(dev|alpha|a|beta|b|rc|stable|patch|pl|p)[.-]?(\d+(?:[.-]\d+)*)?(?:\+.*)?$`)
	versionInRange = lazy.Regexp(`\w[\w.+-]*`)
)

// composerOrdering gives the order dev, alpha, beta9, beta10, RC, the release, p9, p10.
func composerOrdering(version string) string {
	version = strings.ToLower(version)
	parts := composerVersion().FindStringSubmatch(version)
	if parts == nil {
		return version
	}
	release, number := parts[1], ""
	if parts[3] != "" {
		number = "." + strings.ReplaceAll(parts[3], "-", ".")
	}
	switch parts[2] {
	case "dev":
		return release + "-0"
	case "alpha", "a":
		return release + "-alpha" + number
	case "beta", "b":
		return release + "-beta" + number
	case "rc":
		return release + "-rc" + number
	case "stable":
		return release
	}
	// A release has at most four numbers, so a fifth one puts its patches behind it.
	return release + strings.Repeat(".0", 3-strings.Count(release, ".")) + ".1" + number
}

// detect matches a package as Trivy does, but in this order.
func (o ordering) detect(k packageKey) (found []types.DetectedVulnerability, err error) {
	language := languageOf(k.kind)
	name := vulnerability.NormalizePkgName(ecosystem.Type(language), k.Name)
	advisories, err := db.Config{}.GetAdvisories(language+"::", name)
	if err != nil {
		return nil, fmt.Errorf("read the advisories of %s: %w", name, err)
	}
	for _, a := range advisories {
		ranges := dbtypes.Advisory{
			VulnerableVersions: o.ranges(a.VulnerableVersions), PatchedVersions: o.ranges(a.PatchedVersions),
			UnaffectedVersions: o.ranges(a.UnaffectedVersions),
		}
		if (compare.GenericComparer{}).IsVulnerable(o(k.Version), ranges) {
			found = append(found, types.DetectedVulnerability{
				VulnerabilityID: a.VulnerabilityID, VendorIDs: a.VendorIDs, DataSource: a.DataSource, FixedVersion: fixesOf(a),
			})
		}
	}
	return found, nil
}

func (o ordering) ranges(all []string) (rewritten []string) {
	for _, text := range all {
		rewritten = append(rewritten, versionInRange().ReplaceAllStringFunc(text, o))
	}
	return rewritten
}

// fixesOf lists the patched versions of an advisory, or else the versions before which its ranges end.
func fixesOf(a dbtypes.Advisory) string {
	var fixes []string
	add := func(fix string) {
		if !slices.Contains(fixes, fix) {
			fixes = append(fixes, fix)
		}
	}
	for _, fix := range a.PatchedVersions {
		add(fix)
	}
	for bound := range strings.SplitSeq(strings.Join(a.VulnerableVersions, ","), ",") {
		end, isUpper := strings.CutPrefix(strings.TrimSpace(bound), "<")
		if isUpper && !strings.HasPrefix(end, "=") && len(a.PatchedVersions) == 0 {
			add(strings.TrimSpace(end))
		}
	}
	return strings.Join(fixes, ", ")
}
