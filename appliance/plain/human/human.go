// Package human formats sizes, times and digests for people, so that commands, the console and messages agree.
package human

import (
	"fmt"
	"strings"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/opencontainers/go-digest"
)

const day = 24 * time.Hour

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

// Ago formats an age, in one unit.
func Ago(d time.Duration) string {
	for _, unit := range []struct {
		until, length time.Duration
		name          string
	}{
		{time.Hour, time.Minute, " min ago"},
		{day, time.Hour, " h ago"},
		{14 * day, day, " days ago"},
		{60 * day, 7 * day, " weeks ago"},
		{2 * 365 * day, 30 * day, " months ago"},
		{1 << 62, 365 * day, " years ago"},
	} {
		switch {
		case d < time.Minute:
			return "just now"
		case d >= day && d < 2*day:
			return "yesterday"
		case d < unit.until:
			return fmt.Sprint(int(d/unit.length)) + unit.name
		}
	}
	return ""
}

// Remaining formats a remaining time, in one unit.
func Remaining(d time.Duration) string {
	switch {
	case d >= 2*day:
		return fmt.Sprint(int(d/day)) + " days"
	case d >= time.Hour:
		return fmt.Sprint(int(d/time.Hour)) + " h"
	}
	return fmt.Sprint(max(0, int(d/time.Minute))) + " min"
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
	case left < 365*day:
		return fmt.Sprintf("%d days from now", left/day)
	}
	return "on " + t.Local().Format(time.DateOnly)
}

// ShortAge returns how long ago t was, in one unit, as in 5m ago.
func ShortAge(t time.Time) string {
	if t.IsZero() {
		return "-"
	}
	switch d := max(0, time.Since(t)); {
	case d < time.Minute:
		return fmt.Sprintf("%ds ago", d/time.Second)
	case d < time.Hour:
		return fmt.Sprintf("%dm ago", d/time.Minute)
	case d < 2*day:
		return fmt.Sprintf("%dh ago", d/time.Hour)
	case d < 2*365*day:
		return fmt.Sprintf("%dd ago", d/day)
	default:
		return fmt.Sprintf("%dy ago", d/(365*day))
	}
}

// TrimDuration leaves out the zeros at the end of a duration such as 1h0m0s.
func TrimDuration(s string) string {
	if rest, whole := strings.CutSuffix(s, "m0s"); whole {
		s = rest + "m"
	}
	if rest, whole := strings.CutSuffix(s, "h0m"); whole {
		s = rest + "h"
	}
	return s
}

// Duration formats d without zeros at the end, such as 720h.
func Duration(d time.Duration) string { return TrimDuration(d.String()) }
