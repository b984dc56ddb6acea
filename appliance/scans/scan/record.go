package scan

import "github.com/opencontainers/go-digest"

// A Record is one item of the output of [Worker.Match]. Exactly one field is set. Vulnerabilities and packages are each
// numbered from 0 in the order of their records. Each comes once, before the first record that has its number.
type Record struct {
	Vulnerability *Vulnerability
	Package       *Package
	Result        *Result
}

// A Vulnerability is what the findings with one ID have in common.
type Vulnerability struct {
	ID    string
	Title string
	URL   string
}

// A Package is one version of a package at one path. Images share it if its findings are the same.
type Package struct {
	Type    string // Trivy's name of the distribution or language, such as debian, gobinary or jar
	Name    string // for a jar, group:artifact; for a file without package data, the name of the file
	Source  string // the source package, if it has another name
	Version string
	Path    string // "" for a package of the operating system
	// Probable is set for a jar that is known only by its file name and its manifest. Its Name has no group.
	Probable bool
	// Assumed is the group:artifact whose findings a probable jar has. Several are separated by [AssumedSeparator].
	Assumed string
	// Owner is the package of the distribution that has installed the file. If it is set, this package is only listed,
	// because the advisories of the distribution apply instead.
	Owner string
	// Unassessed says why the package was not matched. Such a package is counted and listed, but passes the gate.
	Unassessed string
	Findings   []Finding
}

// AssumedSeparator stands between the names in [Package.Assumed].
const AssumedSeparator = " or "

// A Finding is a vulnerability of a package.
type Finding struct {
	Vulnerability uint32
	Severity      Severity // as the distribution or the ecosystem rates it
	FixedIn       string   // "" if there is no fix; may list several versions
	Status        string   // such as fixed, affected or will_not_fix
	Aliases       []string // such as GHSA and RHSA IDs; for an update of SUSE, all CVEs that it fixes
}

// A Severity is the rating of a finding.
type Severity uint8

// These are the severities, with the numbers that they have in the database.
const (
	Unrated Severity = iota
	Low
	Medium
	High
	Critical
)

// A Result is what is known about an [Image].
type Result struct {
	Digest    digest.Digest
	Coverage  Coverage
	Gaps      []Gap    // why it is [Incomplete]
	OS        string   // such as "debian 12.5", or ""
	FixedOnly bool     // the distribution lists only vulnerabilities that it has fixed
	Packages  []uint32 // ascending; none while it is [Pending]
}

// A Coverage says how much of an image was checked.
type Coverage string

// These are the states of coverage.
const (
	Covered       Coverage = "Covered"
	Incomplete    Coverage = "Incomplete"
	Pending       Coverage = "Pending" // a layer has no inventory yet
	NotApplicable Coverage = "NotApplicable"
)

// A Gap is something in an image that could not be checked.
type Gap struct {
	Reason  Reason
	Message string // for people; complete without the reason
}

// A Reason is a kind of [Gap].
type Reason string

// These are the reasons of gaps.
const (
	NoDatabase     Reason = "NoDatabase"
	UnknownRelease Reason = "UnknownRelease"
	EndOfLife      Reason = "EndOfLife"
	NoAdvisories   Reason = "NoAdvisories" // for a language
	NoPackages     Reason = "NoPackages"
	DamagedList    Reason = "DamagedPackageList"
	NoReader       Reason = "NoReader"
	LayerAbsent    Reason = "LayerAbsent"
	LayerEncrypted Reason = "LayerEncrypted"
	LayerDamaged   Reason = "LayerDamaged"
	OverLimit      Reason = "OverLimit"
	ReaderCrashed  Reason = "ReaderCrashed"

	PlatformsAbsent Reason = "PlatformsAbsent" // of an index, so no worker reports it
)

// Reasons returns all reasons of gaps.
func Reasons() []Reason {
	return []Reason{
		NoDatabase, UnknownRelease, EndOfLife, NoAdvisories, NoPackages, DamagedList, NoReader, LayerAbsent,
		LayerEncrypted, LayerDamaged, OverLimit, ReaderCrashed, PlatformsAbsent,
	}
}
