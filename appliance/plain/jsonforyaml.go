package plain

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"unicode/utf8"

	"skerry.dev/skerry/appliance/lazy"
)

// onlyJSON matches the parts of JSON strings that YAML parsers reject or change: an escaped slash, a surrogate pair,
// and some control characters. It also matches an escaped backslash, so that no match begins at its second half.
var onlyJSON = lazy.Regexp(`\\[\\/]|\\u[dD][89abAB]..\\u[dD][c-fC-F]..|[\x7f-\x9f\x{2028}\x{2029}\x{fffe}\x{ffff}]`)

// JSONForYAML returns equivalent JSON that a YAML parser can read. It returns any other text unchanged.
func JSONForYAML(text []byte) []byte {
	mayMatch := bytes.Contains(text, []byte(`\/`)) || bytes.Contains(text, []byte(`\u`)) ||
		slices.ContainsFunc(text, func(c byte) bool { return c > '~' }) // this is much faster than the expression
	if !mayMatch || !json.Valid(text) {
		return text
	}
	return onlyJSON().ReplaceAllFunc(text, func(part []byte) []byte {
		if c, _ := utf8.DecodeRune(part); c != '\\' {
			return fmt.Appendf(nil, `\u%04x`, c)
		}
		var unescaped string
		if part[1] == '\\' || json.Unmarshal(fmt.Appendf(nil, `"%s"`, part), &unescaped) != nil {
			return part
		}
		return []byte(unescaped)
	})
}
