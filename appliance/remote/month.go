package remote

import (
	"maps"
	"slices"
	"time"
)

// A Month is a calendar month in UTC, for example 2026-12. An earlier month compares as less.
type Month string

const monthLayout = "2006-01"

// MonthOf returns the month of t.
func MonthOf(t time.Time) Month { return Month(t.UTC().Format(monthLayout)) }

func (m Month) begin() time.Time {
	t, _ := time.Parse(monthLayout, string(m)) // MonthOf made it
	return t
}

func (m Month) end() time.Time { return m.begin().AddDate(0, 1, 0) }

// forecast extrapolates the usage until t to the whole month. It counts the first day as complete, because a few hours
// are too short a sample.
func (m Month) forecast(used int64, t time.Time) int64 {
	whole := m.end().Sub(m.begin())
	gone := max(t.Sub(m.begin()), 24*time.Hour)
	return int64(float64(used) * float64(whole) / float64(gone))
}

// monthsKept is how many months a Usage keeps.
const monthsKept = 6

// A Usage has the bytes that came over a link, by month. It keeps earlier months, because a clock that was ahead
// returns to one of them.
type Usage map[Month]int64

// AsOf returns a copy of u for the current month. The bytes of later months came while the clock was ahead, so they
// move into the current month. The copy is never nil.
func (u Usage) AsOf(current Month) Usage {
	moved := Usage{}
	for month, n := range u {
		if n > 0 {
			moved[min(month, current)] += n
		}
	}
	months := slices.Sorted(maps.Keys(moved))
	for _, month := range months[:max(len(months)-monthsKept, 0)] {
		delete(moved, month)
	}
	return moved
}

// undoFor is how long after a step back a jump to the former month shows that the step was wrong.
const undoFor = 24 * time.Hour

// A clockStepBack is a step of the clock that has moved bytes into an earlier month.
type clockStepBack struct {
	from, to Month
	had      int64     // the bytes of the earlier month before the step
	at       time.Time // by the monotonic clock
}

// undo returns the moved bytes to their month, together with the bytes that came since the step.
func (s clockStepBack) undo(u Usage) {
	u[s.from] += u[s.to] - s.had
	u[s.to] = s.had
}
