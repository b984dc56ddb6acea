// Package human formats sizes, times, digests and lists for people, so that commands, the console and messages agree.
package human

import (
	"fmt"
	"math"
	"strings"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/opencontainers/go-digest"
)

const (
	day  = 24 * time.Hour
	year = 365 * day
)

// hashShown is how many characters of a hash are shown.
const hashShown = 12

// Size formats a number of bytes in binary units, such as 1.5 KiB. A negative number counts as 0.
func Size(bytes int64) string { return humanize.IBytes(uint64(max(0, bytes))) }

// Digest returns the beginning of the hash. It returns an invalid digest unchanged.
func Digest(d digest.Digest) string {
	if d.Validate() != nil {
		return d.String()
	}
	return d.Encoded()[:hashShown]
}

// Tag shortens the digest in a cosign tag such as sha256-….sig. It returns other tags unchanged.
func Tag[T ~string](t T) string {
	tag := string(t)
	hash, suffix, _ := strings.Cut(tag, ".")
	if digest.Digest(strings.Replace(hash, "-", ":", 1)).Validate() != nil {
		return tag
	}
	return strings.TrimSuffix(hash[:len("sha256-")+hashShown]+"…."+suffix, ".")
}

// inUnit formats d with the first unit whose D is greater, or else with the last unit. A negative d counts as 0.
func inUnit(d time.Duration, units []humanize.RelTimeMagnitude) string {
	var start time.Time
	return humanize.CustomRelTime(start, start.Add(max(0, d)), "", "", units)
}

// Ago formats an age, in one unit.
func Ago(d time.Duration) string {
	return inUnit(d, []humanize.RelTimeMagnitude{
		{D: time.Minute, Format: "just now"},
		{D: time.Hour, Format: "%d min ago", DivBy: time.Minute},
		{D: day, Format: "%d h ago", DivBy: time.Hour},
		{D: 2 * day, Format: "yesterday"},
		{D: 14 * day, Format: "%d days ago", DivBy: day},
		{D: 60 * day, Format: "%d weeks ago", DivBy: 7 * day},
		{D: 2 * year, Format: "%d months ago", DivBy: 30 * day},
		{D: math.MaxInt64, Format: "%d years ago", DivBy: year},
	})
}

// Remaining formats a remaining time, in one unit.
func Remaining(d time.Duration) string {
	return inUnit(d, []humanize.RelTimeMagnitude{
		{D: time.Hour, Format: "%d min", DivBy: time.Minute},
		{D: 2 * day, Format: "%d h", DivBy: time.Hour},
		{D: math.MaxInt64, Format: "%d days", DivBy: day},
	})
}

// Time formats t relative to now, for example "3 hours ago" or "90 days from now".
func Time(t time.Time) string {
	now := time.Now()
	if !t.After(now) {
		return humanize.Time(t)
	}
	// Add half a minute, because a new token for 90 days would otherwise be listed with 89 days.
	left := t.Add(time.Minute / 2).Sub(now)
	switch {
	case left < 2*time.Minute+time.Minute/2:
		return humanize.Time(t)
	case left < 2*time.Hour:
		return fmt.Sprintf("%d minutes from now", left/time.Minute)
	case left < 2*day:
		return fmt.Sprintf("%d hours from now", left/time.Hour)
	case left < year:
		return fmt.Sprintf("%d days from now", left/day)
	}
	return "on " + t.Local().Format(time.DateOnly)
}

// ShortAge returns how long ago t was, in one unit, as in 5m ago.
func ShortAge(t time.Time) string {
	if t.IsZero() {
		return "-"
	}
	return inUnit(time.Since(t), []humanize.RelTimeMagnitude{
		{D: time.Minute, Format: "%ds ago", DivBy: time.Second},
		{D: time.Hour, Format: "%dm ago", DivBy: time.Minute},
		{D: 2 * day, Format: "%dh ago", DivBy: time.Hour},
		{D: 2 * year, Format: "%dd ago", DivBy: day},
		{D: math.MaxInt64, Format: "%dy ago", DivBy: year},
	})
}
