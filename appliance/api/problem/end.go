package problem

// An End describes how a problem can leave the status. A chat says "Resolved" only if a repair explains that.
type End struct {
	Cause EndCause
	Worse []Reason // the problems that can replace this one without any repair
}

// An EndCause is the least that takes a problem out of the status.
type EndCause int

// These are the causes.
const (
	// ByRepair means that the status checks the cause itself, or that the problem is stored.
	ByRepair EndCause = iota
	// ByRequest means that any node can store the problem, until its own next request succeeds. So the problem is
	// missing from the status while that node is away.
	ByRequest
	// ByRestart means that a node has the problem only in memory, and forgets it until the step fails again.
	ByRestart
	// ByTime means that the problem expires.
	ByTime
)

// ends returns the End for a row. The tables give the worse reasons as strings, because a reference to a later variable
// would change the order of the rows.
func ends(cause EndCause, worse ...Reason) End { return End{Cause: cause, Worse: worse} }
