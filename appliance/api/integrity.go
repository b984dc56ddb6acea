package api

// An IntegrityProblem is corruption or a read error that a node has found in its own data.
type IntegrityProblem struct {
	Reason  string `json:"reason"`  // one word for programs, such as MetadataCorrupt
	Message string `json:"message"` // the node, the cause and the remedy
}
