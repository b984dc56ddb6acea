package daemon

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/dustin/go-humanize/english"

	"skerry.dev/skerry/appliance/api/health"
	"skerry.dev/skerry/appliance/wait"
)

// healthEvery is how often the process judges its entire status for the supervisor.
const healthEvery = time.Minute

// status returns the state of the appliance in one line, for systemctl status.
func (p *process) status() string {
	s := p.appliance.State()
	switch {
	case s.Reads != nil:
		return fmt.Sprintf("%v: %s running", s.Reads, english.Plural(int(s.Running), "request", ""))
	case s.Writes != nil && s.LacksBlobs:
		return fmt.Sprintf("neither blobs nor writes are served: %v", s.Writes)
	case s.Writes != nil:
		return fmt.Sprintf("reads are served, writes are not: %v; disk pressure %s", s.Writes, s.Pressure)
	}
	if finding := p.finding.Load(); finding != nil {
		return *finding
	}
	return "reads and writes are served; disk pressure " + s.Pressure
}

// statusTicks returns a channel that gets a value whenever the supervisor may need a new status line, until ctx ends.
func (p *process) statusTicks(ctx context.Context) <-chan struct{} {
	if p.supervisor.conn == nil {
		return nil
	}
	ticks := make(chan struct{}, 1)
	pacer := wait.NewPacer(statusEvery, p.appliance.Activity)
	go func() { // ends with ctx
		for pacer.Next(ctx, p.finding.Load() == nil) {
			select {
			case ticks <- struct{}{}:
			default:
			}
		}
	}()
	return ticks
}

// watchHealth keeps p.finding up to date until ctx ends. It is apart from supervise, because the status may wait for a
// disk or an object store.
func (p *process) watchHealth(ctx context.Context) {
	if p.supervisor.conn == nil {
		return
	}
	var judged time.Time
	var known string
	for pacer := wait.NewPacer(statusEvery, p.appliance.Activity); pacer.Next(ctx, true); {
		now := p.appliance.HealthKey()
		if now == known && time.Since(judged) < healthEvery {
			continue
		}
		known, judged = now, time.Now()
		p.finding.Store(firstFinding(p.appliance.Health(ctx)))
	}
}

// firstFinding returns the most serious problem as a status line, or nil. It leaves out the problems that
// [process.status] reads from memory, because that is more recent.
func firstFinding(v health.Verdict, err error) *string {
	if err != nil {
		return new("the state is unknown: " + err.Error())
	}
	recent := []string{"RequestsRefused", "NoQuorum", "LeaderUnreachable", "ReadOnly", "WritesRefused", "DiskPressure"}
	for _, f := range v.Findings {
		if f.Level != health.Note && !slices.Contains(recent, f.Reason) {
			return new(fmt.Sprintf("%s: %s %s", f.Reason, f.Title, f.Text))
		}
	}
	return nil
}
