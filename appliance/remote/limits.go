package remote

import (
	"math"
	"slices"
	"time"
)

// Limits restrict the downloads over a [Link]. The zero Limits restrict nothing.
type Limits struct {
	Rate    int64    // in bytes per second; 0 means no limit
	Windows []Window // the times for downloads for which no client waits; empty means always
	Closed  bool     // outside of the windows, clients get nothing either
	Monthly int64    // in bytes; 0 means no limit
	Strict  bool     // when Monthly is used up, clients get nothing either
	Sharing int      // how many nodes share the rate equally; 0 means that this node has all of it
	Pushes  bool     // pushes that wait for a copy here have the priority of clients, as no other zone can take the copy
}

// A Window is a period of every week, in UTC.
type Window struct {
	From int   // its beginning, in minutes since Sunday 00:00
	For  int   // its length in minutes
	Rate int64 // in bytes per second; 0 means the rate of the Limits
}

// bound reports whether there is any limit. Without limits, nothing ever waits.
func (l Limits) bound() bool { return l.Rate > 0 || l.Monthly > 0 || len(l.Windows) > 0 }

const week = 7 * 24 * 60 // minutes

// activeLimits has the Limits that apply at one time.
type activeLimits struct {
	open bool
	rate int64
}

// at returns the limits that apply at t.
func (l Limits) at(t time.Time) activeLimits {
	for _, w := range l.Windows {
		if (minute(t)-w.From+week)%week >= w.For {
			continue
		}
		if w.Rate > 0 {
			return activeLimits{true, w.Rate}
		}
		return activeLimits{true, l.Rate}
	}
	return activeLimits{len(l.Windows) == 0, l.Rate}
}

// part returns this node's part of the rate in bytes per second. 0 means no limit.
func (l Limits) part(t time.Time) int64 {
	rate := l.at(t).rate
	if rate > 0 && l.Sharing > 1 {
		return max(rate/int64(l.Sharing), 1)
	}
	return rate
}

// minute returns the minute of the week.
func minute(t time.Time) int {
	t = t.UTC()
	return (int(t.Weekday())*24+t.Hour())*60 + t.Minute()
}

// opens returns the time until the next window begins.
func (l Limits) opens(t time.Time) time.Duration {
	least := week
	for _, w := range l.Windows {
		least = min(least, (w.From-minute(t)+week-1)%week+1)
	}
	return t.Truncate(time.Minute).Add(time.Duration(least) * time.Minute).Sub(t)
}

// Wait returns the time from t until the next window begins. It returns 0 in a window, and if there are none.
func (l Limits) Wait(t time.Time) time.Duration {
	if l.at(t).open {
		return 0
	}
	return l.opens(t)
}

// Share returns the part of the week that is in the windows. Without windows it is 1.
func (l Limits) Share() float64 {
	open := 0
	for m := range week {
		if l.at(time.Unix(0, 0).Add(time.Duration(m) * time.Minute)).open {
			open++
		}
	}
	return float64(open) / week
}

// takesMax is the longest estimate. It also stands for all longer times.
const takesMax = 366 * 24 * time.Hour

// An Estimate is how long a transfer takes.
type Estimate struct {
	Whole time.Duration // until the transfer ends; 366 days mean that or longer
	Busy  time.Duration // the part of Whole in which bytes come
}

// A LinkState has the limits and the usage of a [Link], for an estimate.
type LinkState struct {
	Limits
	Speed int64 // the measured speed in bytes per second; 0 if unknown
	Used  int64 // the bytes of this month so far
}

// Takes estimates how long a mirror needs from now on to fetch n bytes, if they come over all these links. It takes
// account of rates, windows and monthly budgets. ok is false if neither a rate nor a speed is known.
func Takes(n int64, over ...LinkState) (s Estimate, ok bool) {
	return linkChain(slices.Clone(over)).transferTime(time.Now(), n)
}

// A linkChain is a sequence of links. Its rate is that of its slowest link.
type linkChain []LinkState

// transferTime is [Takes] from t on. It changes the usage of the links.
func (c linkChain) transferTime(t time.Time, n int64) (s Estimate, ok bool) {
	if n <= 0 {
		return s, true
	}
	for month, d := MonthOf(t), time.Duration(0); d < takesMax; {
		at := t.Add(d)
		if m := MonthOf(at); m != month {
			month = m
			for i := range c {
				c[i].Used = 0
			}
		}
		wait, rate, left := c.at(at)
		if wait > 0 {
			d += wait
			continue
		}
		if rate == 0 {
			return Estimate{}, false
		}
		next := at.Truncate(time.Minute).Add(time.Minute).Sub(at) // nothing changes within a minute
		piece := min(n, left, max(int64(float64(rate)*next.Seconds()), 1))
		for i := range c {
			c[i].Used += piece
		}
		s.Busy += transferTime(piece, rate)
		if n -= piece; n == 0 {
			s.Whole = d + transferTime(piece, rate)
			return s, true
		}
		d += next
	}
	s.Whole = takesMax
	return s, true
}

// at returns how long downloads must wait from t on. If wait is 0, rate is the rate in bytes per second, or 0 if it is
// unknown, and left is the remaining budget of the month.
func (c linkChain) at(t time.Time) (wait time.Duration, rate, left int64) {
	left = math.MaxInt64
	for _, l := range c {
		if l.Monthly > 0 {
			left = min(left, l.Monthly-l.Used)
		}
		if !l.Limits.at(t).open {
			wait = max(wait, l.opens(t))
		}
		for _, r := range []int64{l.part(t), l.Speed} {
			if r > 0 && (rate == 0 || r < rate) {
				rate = r
			}
		}
	}
	if left <= 0 {
		wait = max(wait, MonthOf(t).end().Sub(t))
	}
	return wait, rate, left
}
