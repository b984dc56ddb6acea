package api

import "strings"

// These are the jobs in [KeepReason].From.
const (
	KeptFromPruning   = "pruning"
	KeptFromRetention = "retention"
	KeptFromEviction  = "eviction"
	KeptFromRemoval   = "rm"
)

// A KeepReason says why some jobs do not delete an image.
type KeepReason struct {
	Reason  string   `json:"reason"`            // for programs, such as InCluster or PulledByDigest
	Message string   `json:"message"`           // for people
	From    []string `json:"from"`              // the jobs that the reason binds: pruning, retention, eviction or rm
	Unknown bool     `json:"unknown,omitempty"` // it is not known now whether the reason applies
}

// String returns the message with the jobs.
func (r KeepReason) String() string { return r.Message + " (from " + strings.Join(r.From, ", ") + ")" }
