package newest

import (
	"strings"

	"skerry.dev/skerry/meta"
)

// Shape returns a tag with * for each number, and with # for each character of a hash. So build-7 and build-10 have one
// shape, while v1 and v1.4 differ, as do a short and a long commit.
func Shape(tag meta.Tag) string {
	var shape strings.Builder
	for rest := string(tag); rest != ""; {
		afterHash, afterNumber := strings.TrimLeft(rest, hexDigits), strings.TrimLeft(rest, digits)
		switch length := len(rest) - len(afterHash); {
		case length >= hashMin:
			shape.WriteString(strings.Repeat("#", length))
			rest = afterHash
		case afterNumber != rest:
			shape.WriteByte('*')
			rest = afterNumber
		default:
			shape.WriteByte(rest[0])
			rest = rest[1:]
		}
	}
	return shape.String()
}
