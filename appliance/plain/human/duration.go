package human

import (
	"fmt"
	"strings"
	"time"

	"skerry.dev/skerry/appliance/lazy"
)

// monthsMax is the highest number of minutes that plain.Age takes for mistaken months.
const monthsMax = 24

// storedDuration matches a duration in Go's form in JSON, alone or as a field such as pulledWithin.
var storedDuration = lazy.Regexp(`(^|"(?:every|\w+(?:Within|Every|For|After|Logins|Duration))":)"((?:\d+[hm])+\d+s)"`)

// Duration formats d as people type it, such as 30d, 36h or 10min. Every flag, setting and object reads the result.
func Duration(d time.Duration) string {
	switch {
	case d >= 2*day && d%day == 0:
		return fmt.Sprintf("%dd", d/day)
	case d >= 2*day:
		return fmt.Sprintf("%dd%s", d/day, withoutZeros(d%day))
	case d > 0 && d <= monthsMax*time.Minute && d%time.Minute == 0:
		return fmt.Sprintf("%dmin", d/time.Minute)
	}
	return withoutZeros(d)
}

// withoutZeros leaves out the zeros at the end of a duration such as 1h0m0s.
func withoutZeros(d time.Duration) string {
	s := d.String()
	if rest, whole := strings.CutSuffix(s, "m0s"); whole {
		s = rest + "m"
	}
	if rest, whole := strings.CutSuffix(s, "h0m"); whole {
		s = rest + "h"
	}
	return s
}

// DurationText is [Duration] for a duration in Go's form, such as 720h0m0s. It returns other texts unchanged.
func DurationText(text string) string {
	d, err := time.ParseDuration(text)
	if err != nil {
		return text
	}
	return Duration(d)
}

// DurationsIn applies [DurationText] to the durations in a stored object, or in one of its values. js is compact JSON.
func DurationsIn(js string) string {
	return storedDuration().ReplaceAllStringFunc(js, func(match string) string {
		part := storedDuration().FindStringSubmatch(match)
		return part[1] + `"` + DurationText(part[2]) + `"`
	})
}
