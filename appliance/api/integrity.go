package api

// An IntegrityProblem is corruption or a read error that a node has found in its own data.
type IntegrityProblem struct {
	Reason  string `json:"reason"`
	Message string `json:"message"` // the node, the cause and the remedy
}
