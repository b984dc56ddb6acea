package api

import "time"

// PruningStatus is the state of automatic pruning, with a forecast of the next run.
type PruningStatus struct {
	// Active is false if no ImagePruner was applied, or if the ImagePruner is suspended. Then the pruner does not run on a
	// schedule.
	Active bool `json:"active"`
	// Unset is true if no ImagePruner was applied.
	Unset            bool       `json:"unset"`
	KeepTagRevisions int        `json:"keepTagRevisions"` // how many revisions of each tag are kept
	KeepYoungerThan  string     `json:"keepYoungerThan"`  // younger images are kept; such as 1h0m0s
	Next             *time.Time `json:"next,omitempty"`   // the time of the next run; absent unless Active is set
	// Revisions and Manifests count the tag revisions and manifests that the next run deletes, if nothing changes until
	// then.
	Revisions int `json:"revisions"`
	Manifests int `json:"manifests"`
	// Images are the first of these manifests, as repository@digest.
	Images []string `json:"images,omitempty"`
	// Counted is when Revisions, Manifests and Images were determined. It is absent unless a large registry has reused an
	// earlier forecast.
	Counted time.Time `json:"counted,omitzero"`
	// Error is the reason why the pruner cannot run, or why there is no forecast.
	Error string `json:"error,omitempty"`
	// Retention is the state of the RetentionPolicy objects. It is absent if no retention rule is in force.
	Retention *RetentionStatus `json:"retention,omitempty"`
}

// RetentionStatus is the schedule of the rules of the RetentionPolicy objects.
type RetentionStatus struct {
	Rules int       `json:"rules"`           // the number of rules that may delete tags
	Next  time.Time `json:"next,omitzero"`   // the time of the next scheduled run
	Error string    `json:"error,omitempty"` // the reason why no tag is deleted
}
