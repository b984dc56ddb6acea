package api

import "skerry.dev/skerry/appliance/api/problem"

// An IntegrityProblem is corruption or a read error that a node has found in its own data.
type IntegrityProblem struct {
	Reason  string        `json:"reason"`          // one word for programs, such as MetadataCorrupt
	Message string        `json:"message"`         // the node, the cause and the remedy
	Cause   problem.Cause `json:"cause,omitempty"` // FirstScan while the node verifies its metadata after the start
}

// Verifying reports whether the node is only verifying its metadata after the start.
func (p IntegrityProblem) Verifying() bool {
	return p.Cause == problem.CauseFirstScan || p.Cause == "" && problem.CauseFirstScan.In(p.Message)
}
