package console

import (
	"strings"
	"unicode"
	"unicode/utf8"
)

// inWords formats an error as a sentence, with a capital letter and a full stop.
func inWords(err error) string {
	text := strings.TrimSuffix(err.Error(), ".")
	first, n := utf8.DecodeRuneInString(text)
	return string(unicode.ToUpper(first)) + text[n:] + "."
}
