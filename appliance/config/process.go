package config

// A Process is what only the program around a node knows of itself, for a person who looks for a fault.
type Process struct {
	// Settings are all settings, as skerry config show prints them. Secret values are left out.
	Settings []byte
	// Secrets are the secret values. Nobody may see them, also not in Log.
	Secrets []string
	// Log has the last lines of the log.
	Log []byte
}

// A JobWatcher is called when a job begins. The job calls the result when it ends.
type JobWatcher func() (end func())

// Begin calls w, unless it is nil.
func (w JobWatcher) Begin() (end func()) {
	if w == nil {
		return func() {}
	}
	return w()
}

// In returns c with what is no setting but belongs to the process, as the Config of its start has it.
func (c Config) In(started Config) Config {
	c.Verbosity = started.Verbosity
	c.Clock = started.Clock
	c.Network = started.Network
	c.MountEvents = started.MountEvents
	c.Reread = started.Reread
	c.Process = started.Process
	c.Traces = started.Traces
	c.Waiting = started.Waiting
	c.Repairing = started.Repairing
	c.LargeJobs = started.LargeJobs
	c.Output = started.Output
	return c
}
