package api

import (
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/meta"
)

// These are the states of coverage, which say how much of an image was checked.
const (
	Covered       = "Covered"
	Incomplete    = "Incomplete"
	Pending       = "Pending"
	NotApplicable = "NotApplicable"
)

// A ScanReport lists images with their vulnerabilities.
type ScanReport struct {
	ScanState
	// UnknownID is set if the database lacks the ID of the query. An empty list then says nothing about the images.
	UnknownID bool `json:"unknownID,omitempty"`
	// Searched is SearchedID or SearchedPackage: how the text of a search was understood. It is absent without a
	// search.
	Searched string          `json:"searched,omitempty"`
	Items    []*ScannedImage `json:"items,omitzero"` // the images, those in use first
}

// These say what the text of a search was taken for.
const (
	SearchedID      = "id"
	SearchedPackage = "package"
)

// A ScanState says how far results can be trusted.
type ScanState struct {
	Database *ScanDatabase `json:"database,omitempty"` // the database behind the results; absent if there is none
	// Updating is set while a new database is being matched. The results are from the previous one.
	Updating bool          `json:"updating,omitempty"`
	Images   ScanCoverage  `json:"images"`             // how many images were checked
	Problems []ScanProblem `json:"problems,omitempty"` // why results are missing or old
	// AllowlistNotes has a sentence for each entry of the allowlist that has no effect on the examined images.
	AllowlistNotes []string `json:"allowlistNotes,omitempty"`
}

// A ScanDatabase describes a vulnerability database.
type ScanDatabase struct {
	Built time.Time `json:"built"` // when the publisher built the database
	Stale bool      `json:"stale"` // older than the Scanner allows (7 days by default), or from the future
}

// ScanCoverage counts the images that a query has examined. Artifacts such as charts do not count.
type ScanCoverage struct {
	Covered    int `json:"covered"`    // the number of images that were checked completely
	Incomplete int `json:"incomplete"` // the number of images with parts that could not be checked
	Pending    int `json:"pending"`    // the number of images that wait for their scan
	// Unassessed counts the images that have unassessed items. They also count as covered, incomplete or pending.
	Unassessed int `json:"unassessed,omitempty"`
	// Gaps counts the images for each reason of a gap. The status omits it.
	Gaps map[string]int `json:"gaps,omitempty"`
	// IgnoredGaps is the part of Gaps that the allowlist accepts.
	IgnoredGaps map[string]int `json:"ignoredGaps,omitempty"`
	// ExcludedRepositories counts the repositories that the Scanner does not select.
	ExcludedRepositories int `json:"excludedRepositories"`
}

// A ScanProblem is a reason why results are missing or old.
type ScanProblem struct {
	Reason  string `json:"reason"`           // one word for programs
	Message string `json:"message"`          // the problem, in one sentence without names
	Detail  string `json:"detail,omitempty"` // the cause and the remedy; only for administrators
}

// A ScannedImage is an image with its results. Of several platforms, it has the worst coverage and the largest counts.
type ScannedImage struct {
	Repository meta.RepoName `json:"repository"`     // the repository of the image
	Tags       []meta.Tag    `json:"tags,omitempty"` // the tags that point to the image
	Digest     digest.Digest `json:"digest"`         // of the image's manifest or index
	Coverage   string        `json:"coverage"`       // Covered, Incomplete, Pending or NotApplicable
	Gaps       []ScanGap     `json:"gaps,omitempty"` // the parts that could not be checked
	ScanCounts
	// Unassessed is the number of packages that could not be matched with the database.
	Unassessed int     `json:"unassessed,omitempty"`
	Use        ScanUse `json:"use"` // where the image is in use
	// Matches has the result of a query for an ID or a package. The counts then include only these.
	Matches []*ScanFinding `json:"matches,omitempty"`
	// MoreMatches is set if a part of a name has matched more packages than Matches lists.
	MoreMatches bool `json:"moreMatches,omitempty"`
	// Platforms has the stored platforms, and AbsentPlatforms the others. Only a query for one image sets them.
	Platforms       []ScannedPlatform `json:"platforms,omitempty"`
	AbsentPlatforms []string          `json:"absentPlatforms,omitempty"`
}

// ScanCounts counts findings. Counts and Fixable exclude those that the allowlist ignores.
type ScanCounts struct {
	Counts  Severities `json:"counts"`  // the findings, without those that the allowlist ignores
	Fixable Severities `json:"fixable"` // the part of Counts for which a fixed version exists
	Ignored int32      `json:"ignored"` // the number of findings that the allowlist ignores
}

// Severities counts findings by their severity.
type Severities struct {
	Critical int32 `json:"critical"` // the number of critical findings
	High     int32 `json:"high"`     // the number of findings of high severity
	Medium   int32 `json:"medium"`   // the number of findings of medium severity
	Low      int32 `json:"low"`      // the number of findings of low severity
	Unrated  int32 `json:"unrated"`  // the number of findings without a rating
}

// A ScanGap is a part of an image that could not be checked.
type ScanGap struct {
	Reason  string `json:"reason"`            // one word for programs, such as EndOfLife or LayerAbsent
	Message string `json:"message"`           // what could not be checked, for people
	Ignored string `json:"ignored,omitempty"` // set if the allowlist accepts the gap: its reason
}

// ScanUse is what the registry knows about the use of an image.
type ScanUse struct {
	Cluster    string    `json:"cluster,omitempty"`   // whether Kubernetes uses it: yes, no or unknown
	Rollouts   []string  `json:"rollouts,omitempty"`  // the rollouts with it; only for administrators
	LastPulled time.Time `json:"lastPulled,omitzero"` // absent if no pull is recorded
}

// A ScannedPlatform has the results of one platform.
type ScannedPlatform struct {
	Platform string        `json:"platform,omitempty"` // such as linux/arm64; absent unless an index has it
	Digest   digest.Digest `json:"digest"`             // of the platform's manifest
	Coverage string        `json:"coverage"`           // Covered, Incomplete, Pending or NotApplicable
	Gaps     []ScanGap     `json:"gaps,omitempty"`     // the parts that could not be checked
	OS       string        `json:"os,omitempty"`       // the distribution that was found in the image
	// FixedOnly is set if the distribution lists only the vulnerabilities that it has fixed.
	FixedOnly bool `json:"fixedOnly,omitempty"`
	Packages  int  `json:"packages"` // the number of packages, without Unassessed
	ScanCounts
	Findings   []ScanFinding `json:"findings"`   // the vulnerabilities, the most severe first
	Unassessed []ScanPackage `json:"unassessed"` // the packages that could not be matched
	// Truncated is set if Findings or Unassessed was too long, and was cut. The counts are complete.
	Truncated bool `json:"truncated,omitempty"`
}

// A ScanPackage is a package in an image. Its texts come from the image, and can have any characters.
type ScanPackage struct {
	Package    string `json:"package"`              // its name; for a jar, group:artifact
	Source     string `json:"source,omitempty"`     // the source package, if it has another name
	Version    string `json:"version"`              // the installed version
	Type       string `json:"type"`                 // such as debian, gobinary or jar
	Path       string `json:"path,omitempty"`       // absent for a package of the operating system
	Probable   bool   `json:"probable,omitempty"`   // it is known only by its file name and its manifest
	Assumed    string `json:"assumed,omitempty"`    // group:artifact of a probable package with findings
	Owner      string `json:"owner,omitempty"`      // the distribution's package whose advisories apply instead
	Unassessed string `json:"unassessed,omitempty"` // why it was not matched
}

// A ScanFinding is a vulnerability of a package. In a query for a package, it has only the package.
type ScanFinding struct {
	ID string `json:"id,omitempty"` // of the vulnerability, such as CVE-2024-3094
	ScanPackage
	Severity string   `json:"severity,omitempty"` // critical, high, medium, low or unrated
	FixedIn  string   `json:"fixedIn,omitempty"`  // the versions with a fix; absent if there is none
	Status   string   `json:"status,omitempty"`   // such as fixed, affected or will_not_fix
	Aliases  []string `json:"aliases,omitempty"`  // other IDs; for an update of SUSE, the CVEs that it fixes
	Title    string   `json:"title,omitempty"`    // a short description from the database
	URL      string   `json:"url,omitempty"`      // a page about the vulnerability
	Ignored  string   `json:"ignored,omitempty"`  // set if the allowlist ignores the finding: its reason
}

// ScansStatus is the state of vulnerability scans.
type ScansStatus struct {
	Node string `json:"node"` // the name of the node that scans
	// Replaces is the node that the Scanner names, if it has left the cluster and Node scans instead.
	Replaces string `json:"replaces,omitempty"`
	// DeletesOldDatabases is spec.deleteOldDatabases of the Scanner.
	DeletesOldDatabases bool `json:"deletesOldDatabases,omitempty"`
	// Gate is the state of the gate, and is absent without one. It is known even without the scanning node.
	Gate *GateStatus `json:"gate,omitempty"`
	// Error is why the state is unknown. The fields about the database and the results are then empty.
	Error string `json:"error,omitempty"`
	ScanState
	// CriticalInUse counts the images with a fixable critical finding that a cluster or a rollout may use, or that were
	// pulled within 7 days.
	CriticalInUse int `json:"criticalInUse"`
	// CriticalRepositories has the repositories of these images.
	CriticalRepositories []string `json:"-"`
}
