package tls

import (
	"time"

	"skerry.dev/skerry/appliance/build"
	"skerry.dev/skerry/appliance/times"
)

// A clock is the time of this node, which may be wrong. Clients have their own clocks, so everything that this package
// issues must be valid both by this clock and at the true time (ADR 60).
type clock struct {
	now    func() time.Time
	doubt  func() error // may be nil
	behind func() bool  // may be nil
}

// A clockTime is what a clock shows.
type clockTime struct {
	now    time.Time
	behind bool // the clock is known to be behind, so the true time is any later one
	sure   bool // nothing speaks against the time, although it may still be ahead
}

func (c clock) read() clockTime {
	r := clockTime{now: c.now()}
	r.behind = r.now.Before(build.Date()) || c.behind != nil && c.behind()
	r.sure = !r.behind && (c.doubt == nil || c.doubt() == nil)
	return r
}

// plausible returns now, or the date of the build if that is later.
func plausible(now time.Time) time.Time { return times.Later(now, build.Date()) }
