package clock

import (
	"slices"
	"time"
)

// Others is what a node has heard from the other nodes.
type Others struct {
	Exist  bool      // and an answer may still come
	Clocks []Reading // of their machines
	Leader Reading   // the time of the registry on the leader; zero if this node leads, or has not heard it lately
}

// A Reading is a time that another node had a while ago. It stays correct while that node does not answer, even if the
// clock of this machine is set meanwhile.
type Reading struct {
	Time time.Time
	Age  time.Duration
	at   time.Duration // when it was taken, by the monotonic clock
}

func (r Reading) when(at time.Duration) time.Time { return r.Time.Add(at - r.at) }

// Hear replaces what the Clock knows about the other nodes. It keeps o.Clocks.
func (c *Clock) Hear(o Others) {
	c.mu.Lock()
	defer c.mu.Unlock()
	_, at := c.machine()
	for i := range o.Clocks {
		o.Clocks[i].at = at - o.Clocks[i].Age
	}
	o.Leader.at = at - o.Leader.Age
	c.others = o
	c.compareLocked()
}

// shownLocked returns the clock in the middle. So all nodes find nearly the same time, and one wrong clock has no
// effect. Clocks that are surely wrong have no vote, unless all are.
func (c *Clock) shownLocked(v timeEstimate) time.Time {
	all := []time.Time{v.wall}
	for _, r := range c.others.Clocks {
		all = append(all, r.when(v.at))
	}
	slices.SortFunc(all, time.Time.Compare)
	if right := slices.IndexFunc(all, func(t time.Time) bool { return !t.Before(c.built) }); right > 0 {
		all = all[right:]
	}
	middle := all[len(all)/2]
	if len(all)%2 == 0 {
		middle = c.oneOfLocked(v, all[len(all)/2-1], middle)
	}
	if middle.Sub(v.wall).Abs() <= near {
		return v.wall
	}
	return middle
}

// oneOfLocked chooses between the two clocks in the middle. It takes the one that is nearer to the time that the
// registry has had. Without such a time it takes the later one, because a broken clock usually falls behind.
func (c *Clock) oneOfLocked(v timeEstimate, early, late time.Time) time.Time {
	known := v.time
	switch leader := c.others.Leader; {
	case late.Sub(early) < stepLeast:
		return late
	case !leader.Time.IsZero():
		known = leader.when(v.at)
	case !v.starts:
	case !early.Before(v.state.Last) && late.Sub(v.state.Last) > offMax:
		return early
	default:
		return late
	}
	if known.Sub(early).Abs() < known.Sub(late).Abs() {
		return early
	}
	return late
}
