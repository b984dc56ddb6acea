package keep

import (
	"errors"
	"slices"
	"time"

	"skerry.dev/skerry/meta"
)

// A PullClock tells the age of pulls. Nothing gets older by a step of the clock (I13), or while the registry is off.
type PullClock struct {
	Mirrors
	at      time.Time  // zero if ages cannot be told; then no pull is old
	counted time.Time  // see [meta.DB.PullsCounted]
	skipped []meta.Gap // oldest first, and without overlaps
}

// PullClock returns the clock for the time at, which is now, or later for a forecast. wrong is the fault of the
// registry's clock, or nil.
func (l *List) PullClock(now, at time.Time, wrong error) PullClock {
	db := l.Mirrors.Meta.DB
	var stored uptime
	counted, err := db.PullsCounted()
	if errors.Join(wrong, err, uptimeKind.Load(db, "", uptimeName, &stored)) != nil {
		return PullClock{Mirrors: l.Mirrors}
	}

	gaps := slices.Clone(db.Clock().Gaps)
	for _, p := range l.uptimeAt(now, stored).Pauses {
		gaps = append(gaps, meta.Gap{From: now.Add(-p.Ago - p.Lasted), To: now.Add(-p.Ago)})
	}
	return PullClock{Mirrors: l.Mirrors, at: at, counted: counted, skipped: joinGaps(gaps)}
}

// joinGaps sorts gaps, and joins those that overlap. A very long pause is also recorded as a step.
func joinGaps(gaps []meta.Gap) (joined []meta.Gap) {
	slices.SortFunc(gaps, func(a, b meta.Gap) int { return a.From.Compare(b.From) })
	for _, g := range gaps {
		last := len(joined) - 1
		switch {
		case last < 0 || g.From.After(joined[last].To):
			joined = append(joined, g)
		case g.To.After(joined[last].To):
			joined[last].To = g.To
		}
	}
	return joined
}

// Before returns the time of a pull that has the given age.
func (c PullClock) Before(age time.Duration) time.Time {
	if c.at.IsZero() {
		return time.UnixMilli(0)
	}
	return meta.ClockState{Gaps: c.skipped}.Before(c.at, age)
}

// Since is [PullClock.Before], but returns the zero time if pulls in that period may be unknown, as after a restore.
// Then each recorded pull is later than the result.
func (c PullClock) Since(age time.Duration) time.Time {
	if since := c.Before(age); !c.counted.IsZero() && !c.counted.After(since) {
		return since
	}
	return time.Time{}
}
