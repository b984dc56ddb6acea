package console

import (
	"fmt"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"skerry.dev/skerry/appliance/plain/human"
)

// formatDuration formats a duration in the largest unit that needs no fraction.
func formatDuration(d time.Duration) string {
	const day = 24 * time.Hour
	switch {
	case d >= 2*day && d%day == 0:
		return human.Count(int(d/day), "day", "days")
	case d >= time.Hour && d%time.Hour == 0:
		return fmt.Sprint(int(d/time.Hour)) + " h"
	case d >= time.Minute && d%time.Minute == 0:
		return fmt.Sprint(int(d/time.Minute)) + " min"
	}
	return fmt.Sprint(int(d.Round(time.Second)/time.Second)) + " s"
}

// inWords formats an error as a sentence, with a capital letter and a full stop.
func inWords(err error) string {
	text := strings.TrimSuffix(err.Error(), ".")
	first, n := utf8.DecodeRuneInString(text)
	return string(unicode.ToUpper(first)) + text[n:] + "."
}
