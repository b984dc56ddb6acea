package history

// These are the limits.
const (
	RunsMax  = runsMax
	MarksMax = marksMax
)

// CopyMemoryOf gives g the state of another process.
func (g *Guard) CopyMemoryOf(other *Guard) { g.state = other.state }
