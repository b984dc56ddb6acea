package resource

import "skerry.dev/skerry/appliance/lazy"

const (
	dayOrMonth = `(0?[1-9]|[12]\d|3[01])`
	monthName  = `(jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec)[a-z]*`
	year       = `(19|20)\d\d`
)

var (
	// dayAndMonthFirst matches 31.12.2026, 12-31-2026 and 31-dec-2026.
	dayAndMonthFirst = lazy.Regexp(`(?i)(^|\D)` + dayOrMonth +
		`([-._]` + dayOrMonth + `[-._]|[-._]?` + monthName + `[-._]?)` + year + `($|\D)`)
	// monthFirst matches 12-2026 and dec-31-2026, but not 12-2026-01-31.
	monthFirst = lazy.Regexp(`(?i)((^|^v|[-_])(0[1-9]|1[0-2])|` + monthName + `[-._]?` + dayOrMonth + `)[-._]` + year +
		`($|[-._]?[a-z])`)
	// paddedDate matches 01.02.2026 at the beginning of a tag, but not the version 1.2.2026.
	paddedDate = lazy.Regexp(`^v?([0-2]\d|3[01])[-._]([0-2]\d|3[01])[-._]` + year + `($|\D)`)
)

// YearComesLast reports whether a tag may have a date that begins with the day or the month. The numbers of such tags
// do not give their order, so retention must not rely on them.
func YearComesLast(tag string) bool {
	return dayAndMonthFirst().MatchString(tag) || monthFirst().MatchString(tag)
}

// isDate is the part of [YearComesLast] that leaves no doubt. Only such a tag is no version, because a rollout or a
// mirror would otherwise drop a release such as 1.4.2031.
func isDate(tag string) bool { return paddedDate().MatchString(tag) }
