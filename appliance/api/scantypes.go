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

// A ScanReport is the response to a [ScanQuery].
type ScanReport struct {
	ScanState
	// UnknownID is set if the database lacks the ID of the query. An empty list then says nothing about the images.
	UnknownID bool `json:"unknownID,omitempty"`
	// Searched is [SearchedID] or [SearchedPackage] if the query has [ScanQuery.Search].
	Searched string          `json:"searched,omitempty"`
	Items    []*ScannedImage `json:"items,omitzero"` // those in use first
}

// These say what the text of a search was taken for.
const (
	SearchedID      = "id"
	SearchedPackage = "package"
)

// A ScanState says how far results can be trusted.
type ScanState struct {
	Database *ScanDatabase `json:"database,omitempty"` // of the results; absent if there is none
	// Updating is set while a new database is being matched. The results are from the previous one.
	Updating bool          `json:"updating,omitempty"`
	Images   ScanCoverage  `json:"images"`
	Problems []ScanProblem `json:"problems,omitempty"`
	// AllowlistNotes has a sentence for each entry of the allowlist that has no effect on the examined images.
	AllowlistNotes []string `json:"allowlistNotes,omitempty"`
}

// A ScanDatabase describes a vulnerability database.
type ScanDatabase struct {
	Built time.Time `json:"built"`
	Stale bool      `json:"stale"`
}

// ScanCoverage counts the images that a query has examined. Artifacts such as charts do not count.
type ScanCoverage struct {
	Covered    int `json:"covered"`
	Incomplete int `json:"incomplete"`
	Pending    int `json:"pending"`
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
	Reason  string `json:"reason"`           // one word in CamelCase
	Message string `json:"message"`          // one sentence without names
	Detail  string `json:"detail,omitempty"` // the cause and the remedy; only for administrators
}

// A ScannedImage is an image with its results. Of several platforms, it has the worst coverage and the largest counts.
type ScannedImage struct {
	Repository meta.RepoName `json:"repository"`
	Tags       []meta.Tag    `json:"tags,omitempty"`
	Digest     digest.Digest `json:"digest"`
	Coverage   string        `json:"coverage"`
	Gaps       []ScanGap     `json:"gaps,omitempty"` // why it is Incomplete
	ScanCounts
	Unassessed int     `json:"unassessed,omitempty"` // the number of items
	Use        ScanUse `json:"use"`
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
	Counts  Severities `json:"counts"`
	Fixable Severities `json:"fixable"`
	Ignored int32      `json:"ignored"`
}

// Severities counts findings by their severity.
type Severities struct {
	Critical int32 `json:"critical"`
	High     int32 `json:"high"`
	Medium   int32 `json:"medium"`
	Low      int32 `json:"low"`
	Unrated  int32 `json:"unrated"`
}

// A ScanGap is a part of an image that could not be checked.
type ScanGap struct {
	Reason  string `json:"reason"`
	Message string `json:"message"`
	Ignored string `json:"ignored,omitempty"` // the reason in the allowlist
}

// ScanUse is what the registry knows about the use of an image.
type ScanUse struct {
	Cluster    string    `json:"cluster,omitempty"`  // as [Image.InUse]
	Rollouts   []string  `json:"rollouts,omitempty"` // only for administrators
	LastPulled time.Time `json:"lastPulled,omitzero"`
}

// A ScannedPlatform has the results of one platform.
type ScannedPlatform struct {
	Platform string        `json:"platform,omitempty"` // absent unless an index has it
	Digest   digest.Digest `json:"digest"`
	Coverage string        `json:"coverage"`
	Gaps     []ScanGap     `json:"gaps,omitempty"`
	OS       string        `json:"os,omitempty"`
	// FixedOnly is set if the distribution lists only the vulnerabilities that it has fixed.
	FixedOnly bool `json:"fixedOnly,omitempty"`
	Packages  int  `json:"packages"` // without the unassessed ones
	ScanCounts
	Findings   []ScanFinding `json:"findings"` // the most severe first
	Unassessed []ScanPackage `json:"unassessed"`
	// Truncated is set if the two lists were too long. The counts are complete.
	Truncated bool `json:"truncated,omitempty"`
}

// A ScanPackage is a package in an image. Its texts come from the image, and can have any characters.
type ScanPackage struct {
	Package    string `json:"package"`
	Source     string `json:"source,omitempty"` // the source package, if it has another name
	Version    string `json:"version"`
	Type       string `json:"type"`
	Path       string `json:"path,omitempty"`
	Probable   bool   `json:"probable,omitempty"`   // it is known only by its file name and its manifest
	Assumed    string `json:"assumed,omitempty"`    // group:artifact of a probable package with findings
	Owner      string `json:"owner,omitempty"`      // the distribution's package whose advisories apply instead
	Unassessed string `json:"unassessed,omitempty"` // why it was not matched
}

// A ScanFinding is a vulnerability of a package. In a query for a package, it has only the package.
type ScanFinding struct {
	ID string `json:"id,omitempty"`
	ScanPackage
	Severity string   `json:"severity,omitempty"` // a key of [Severities]
	FixedIn  string   `json:"fixedIn,omitempty"`
	Status   string   `json:"status,omitempty"`
	Aliases  []string `json:"aliases,omitempty"` // for an update of SUSE, the CVEs that it fixes
	Title    string   `json:"title,omitempty"`
	URL      string   `json:"url,omitempty"`
	Ignored  string   `json:"ignored,omitempty"` // the reason in the allowlist
}

// ScansStatus is the state of vulnerability scans.
type ScansStatus struct {
	Node string `json:"node"`
	// Replaces is the node that the Scanner names, if it has left the cluster and Node scans instead.
	Replaces string `json:"replaces,omitempty"`
	// DeletesOldDatabases is spec.deleteOldDatabases of the Scanner.
	DeletesOldDatabases bool `json:"deletesOldDatabases,omitempty"`
	// Gate is absent without a gate. It is known even without the scanning node.
	Gate *GateStatus `json:"gate,omitempty"`
	// Error is why the state is unknown. The fields below are then empty.
	Error string `json:"error,omitempty"`
	ScanState
	// CriticalInUse counts the images with a fixable critical finding that a cluster or a rollout may use, or that were
	// pulled within 7 days.
	CriticalInUse int `json:"criticalInUse"`
	// CriticalRepositories has the repositories of these images.
	CriticalRepositories []string `json:"-"`
}
