package match

import (
	"cmp"
	"slices"

	"github.com/aquasecurity/trivy-db/pkg/db"
	dbtypes "github.com/aquasecurity/trivy-db/pkg/types"
	"github.com/aquasecurity/trivy/pkg/types"
	"github.com/aquasecurity/trivy/pkg/vulnerability"

	"skerry.dev/skerry/appliance/scans/scan"
)

// findingsOf returns one finding for each ID, sorted by it.
func (m *Matcher) findingsOf(found []types.DetectedVulnerability) []scan.Finding {
	sorted := make([]*types.DetectedVulnerability, len(found))
	for i := range found {
		sorted[i] = &found[i]
	}
	slices.SortFunc(sorted, func(a, b *types.DetectedVulnerability) int {
		return cmp.Or(cmp.Compare(a.VulnerabilityID, b.VulnerabilityID), cmp.Compare(b.FixedVersion, a.FixedVersion))
	})
	findings := make([]scan.Finding, len(found))
	for i, v := range sorted {
		findings[i] = m.rate(v)
		findings[i].FixedIn = clip(v.FixedVersion)
		for _, alias := range v.VendorIDs {
			findings[i].Aliases = append(findings[i].Aliases, clip(alias))
		}
	}
	return slices.CompactFunc(findings, func(a, b scan.Finding) bool { return a.Vulnerability == b.Vulnerability })
}

// ratingKey is all that decides the severity and the status of a finding.
type ratingKey struct {
	id, severity string
	source       dbtypes.SourceID
	status       dbtypes.Status
	fixed        bool
}

// rate lets Trivy choose the severity. It remembers the answer, because Trivy decodes the whole description each time.
//
//nolint:staticcheck // Severity is deprecated in the database, but Trivy returns its choice there
func (m *Matcher) rate(v *types.DetectedVulnerability) scan.Finding {
	key := ratingKey{id: v.VulnerabilityID, severity: v.Severity, status: v.Status, fixed: v.FixedVersion != ""}
	if v.DataSource != nil {
		key.source = cmp.Or(v.DataSource.BaseID, v.DataSource.ID)
	}
	if finding, known := m.ratings[key]; known {
		return finding
	}
	filled := []types.DetectedVulnerability{*v}
	vulnerability.NewClient(db.Config{}).FillInfo(filled, []dbtypes.SourceID{"auto"})
	v = &filled[0]
	number, known := m.vulnerabilities[key.id]
	if !known {
		number = uint32(len(m.vulnerabilities))
		m.vulnerabilities[key.id] = number
		m.write(scan.Record{Vulnerability: &scan.Vulnerability{
			ID: clip(key.id), Title: clip(cmp.Or(v.Title, v.Description)), URL: clip(v.PrimaryURL),
		}})
	}
	severity, _ := dbtypes.NewSeverity(v.Severity) // any other word is unrated
	finding := scan.Finding{Vulnerability: number, Severity: scan.Severity(severity), Status: v.Status.String()}
	if ofSUSE(key.id) {
		finding.Aliases = slices.Clip(linkedCVEs(v.References)) // findings share the list, and append to it
	}
	m.ratings[key] = finding
	return finding
}
