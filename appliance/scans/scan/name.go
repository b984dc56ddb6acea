package scan

import (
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
