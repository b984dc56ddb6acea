package resource

import (
	"slices"
	"strings"
	"time"

	"skerry.dev/skerry/appliance/lazy"
)

var (
	shortHour    = lazy.Regexp(`^\d:\d\d$`)
	rangeDash    = lazy.Regexp(` *[-–] *`)
	architecture = lazy.Regexp(
		`^(amd64|x86_64|i?386|arm|arm64|aarch64|armhf|armel|armv[678]l?|ppc64(le|el)?|s390x|riscv64|loong64|mips64le)$`)
)

// respell returns times, days and platforms in the spelling that is stored, which old sites read, too. It returns all
// other values unchanged, including invalid ones.
func respell(value any, path string) any {
	window := strings.HasPrefix(path, "spec.link.windows[")
	text, _ := value.(string)
	switch {
	case window && strings.HasSuffix(path, ".days"):
		return respellList(value, readDays)
	case window && shortHour().MatchString(text):
		return "0" + text
	case strings.HasPrefix(path, "spec.") && strings.HasSuffix(path, ".platforms"):
		return respellList(value, readPlatform)
	}
	return value
}

// respellList replaces each string of a list with the result of read. A single string counts as a list.
func respellList(value any, read func(string) []string) any {
	if _, ok := value.(string); ok {
		value = []any{value}
	}
	items, ok := value.([]any)
	if !ok {
		return value
	}
	all := []any{}
	for _, item := range items {
		text, ok := item.(string)
		if !ok {
			return value
		}
		for _, word := range read(text) {
			all = append(all, word)
		}
	}
	return all
}

// readPlatform takes an architecture without an operating system for one of Linux.
func readPlatform(text string) []string {
	if name := strings.ToLower(text); architecture().MatchString(name) {
		return []string{"linux/" + name}
	}
	return []string{text}
}

// readDays returns the short names of the days in a text such as Sunday, "sat, sun" or Fri-Mon. If the text is invalid,
// it is the only result.
func readDays(text string) (days []string) {
	names := weekdays()
	for word := range strings.FieldsSeq(strings.ReplaceAll(rangeDash().ReplaceAllString(text, "-"), ",", " ")) {
		from, to, isRange := strings.Cut(word, "-")
		if !isRange {
			to = from
		}
		first, last := weekday(from), weekday(to)
		if first < 0 || last < 0 {
			return []string{text}
		}
		if last < first {
			last += len(names)
		}
		for i := first; i <= last; i++ {
			if name := names[i%len(names)]; !slices.Contains(days, name) {
				days = append(days, name)
			}
		}
	}
	if len(days) == 0 { // an empty list would mean every day
		return []string{text}
	}
	return days
}

// weekday returns the number of the day whose name begins with word, or -1. It needs at least three letters.
func weekday(word string) int {
	for d := time.Sunday; d <= time.Saturday; d++ {
		if len(word) >= 3 && strings.HasPrefix(strings.ToLower(d.String()), strings.ToLower(word)) {
			return int(d)
		}
	}
	return -1
}
