package resource

import (
	"strings"
	"unicode"

	"github.com/google/jsonschema-go/jsonschema"
)

// The patterns in this file must accept all forms that the parsers accept. They must be valid in Go and in JavaScript.

const numberPattern = `(\d+(\.\d*)?|\.\d+)`

func durationSchema() *jsonschema.Schema {
	unit := "m|" + anyCase("[µμ]s|ns|us|ms|s|h|d|w|(sec|second|min|minute|hr|hour|day|week)s?") // M would be months
	s := patternSchema(`\s*[-+]?(0\s*|(`+numberPattern+`\s*(`+unit+`)\s*)+)`, "a duration such as 90s, 24h or 30d")
	s.Type, s.Types = "", []string{"string", "integer"}
	s.Minimum, s.Maximum = new(0.0), new(0.0) // only 0 needs no unit
	return s
}

func quantitySchema() *jsonschema.Schema {
	unit := anyCase("((k|m|g|t|p|e)i?|n|u)?(b|bytes?)?")
	s := patternSchema(`\s*[-+]?(\d+,)*`+numberPattern+`([eE][-+]?\d+)?\s*`+unit+`\s*`, "a quantity such as 10Gi or 500")
	s.Type, s.Types = "", []string{"string", "number"}
	return s
}

// textFormSchema returns the schema for a string that has a fixed form. It returns nil for other paths.
func textFormSchema(path string) *jsonschema.Schema {
	switch path {
	case "spec.link.windows[].days[]":
		name := "(" + anyCase(strings.Join(weekdays(), "|")) + ")[a-zA-Z]*"
		return patternSchema(`[\s,]*`+name+`([\s,–-]+`+name+`)*[\s,]*`, "days such as Sat, Sunday or Mon-Fri")
	case "spec.link.windows[].from", "spec.link.windows[].to", "spec.windows[].from", "spec.windows[].to":
		return patternSchema(`([01]?\d|2[0-3]):[0-5]\d|24:00`, "a time of day such as 22:00")
	case "spec.ignore[].expires":
		return patternSchema(`\d{4}-\d\d-\d\d`, "a date such as 2027-03-31")
	}
	return nil
}

// patternSchema returns the schema for a string that matches entirely. Editors show expected instead of the pattern.
func patternSchema(pattern, expected string) *jsonschema.Schema {
	return &jsonschema.Schema{
		Type: "string", Pattern: "^(" + pattern + ")$",
		Extra: map[string]any{"patternErrorMessage": "Expected " + expected + "."},
	}
}

// anyCase lets each ASCII letter of a pattern match in both cases, because JSON Schema has no flag for that.
func anyCase(pattern string) string {
	var b strings.Builder
	for _, r := range strings.ToLower(pattern) {
		if 'a' <= r && r <= 'z' {
			b.WriteString("[" + string(r) + string(unicode.ToUpper(r)) + "]")
		} else {
			b.WriteRune(r)
		}
	}
	return b.String()
}
