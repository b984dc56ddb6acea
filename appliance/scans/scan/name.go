package scan

import (
	"slices"
	"strings"
	"unicode"
)

// Fold returns the same text for all spellings of the name of a package. Python treats hyphens, underscores and dots as
// equal, and the file name of a jar has one of them in place of the colon.
func Fold(name string) string {
	return strings.Map(func(r rune) rune {
		if r == '_' || r == '.' || r == ':' {
			return '-'
		}
		return unicode.ToLower(r)
	}, name)
}

// Names returns the names by which users look for a package: its own, the part after a group, and its source.
func Names(name, source string) [3]string {
	return [...]string{name, name[strings.LastIndexAny(name, ":/")+1:], source}
}

// Named reports whether wanted is one of the [Names] of a package, in any spelling. Every package has the name "".
func Named(name, source, wanted string) bool {
	names := Names(name, source)
	return wanted == "" || slices.ContainsFunc(names[:], func(n string) bool { return Fold(n) == Fold(wanted) })
}
