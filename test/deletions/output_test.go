//go:build older

package deletions_test

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"skerry.dev/skerry/test/skerry"
)

var (
	timestamp = regexp.MustCompile(`\d{4}-\d\d-\d\d(T[\d:.]+(Z|[+-]\d\d:\d\d)| \d\d:\d\d)`)
	// measurement matches the numbers that depend on the machine.
	measurement = regexp.MustCompile(
		`("(?:markNanoseconds|freeBytes|freeInodes|otherBytes|metadataBytes|logBytes)":|problems found in) [\w.µ]+`)
	// added matches the output that the previous release lacks. Empty it after each release.
	added = regexp.MustCompile(strings.Join([]string{}, "|"))
)

// run returns the lines of a command's output, without what depends on the moment or on the machine.
func run(s *skerry.Server, args []string) (lines []string, code int) {
	out, code := s.Run(slices.Concat(args, []string{"--data", s.Options.Data})...)
	out = strings.ReplaceAll(out, s.Options.Data, "DATA")
	out = timestamp.ReplaceAllStringFunc(out, hoursFromNow)
	out = measurement.ReplaceAllString(out, "$1 N")
	out = added.ReplaceAllString(out, "")

	if args[0] == "deleted" { // its order depends on which deletions share a millisecond
		return sortedObjects(out), code
	}
	lines = strings.Split(out, "\n")
	if args[0] == "rm" || args[0] == "undelete" { // the order depends on which of the concurrent deletions ends first
		slices.Sort(lines)
	}
	return lines, code
}

// sortedObjects returns a line for each object of an indented JSON list.
func sortedObjects(list string) (lines []string) {
	for object := range strings.SplitSeq(strings.Trim(list, "[]\n"), "\n  }") {
		lines = append(lines, strings.TrimPrefix(strings.Join(strings.Fields(object), " "), ", "))
	}
	slices.Sort(lines)
	return lines
}

// hoursFromNow keeps enough of a time to show the length of a grace period.
func hoursFromNow(text string) string {
	at, err := time.Parse(time.RFC3339, text)
	if err != nil {
		at, err = time.ParseInLocation("2006-01-02 15:04", text, time.Local)
	}
	if err != nil {
		return text
	}
	return "NOW+" + time.Until(at).Round(time.Hour).String()
}

// difference describes two unequal lists of lines.
func difference(older, present []string) string {
	const shownMax = 10
	first := 0
	for first < min(len(older), len(present)) && older[first] == present[first] {
		first++
	}
	show := func(lines []string) string { return strings.Join(lines[:min(len(lines), shownMax)], "\n\t") }
	return fmt.Sprintf("first at line %d\nonly the older program:\n\t%s\nonly this program:\n\t%s",
		first+1, show(without(older, present)), show(without(present, older)))
}
