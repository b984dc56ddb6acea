package setting

import (
	"strings"
	"time"

	"skerry.dev/skerry/appliance/plain"
)

type pathValue struct{ Value }

// Path returns a Value that accepts the path of a file or a directory on this machine.
func Path(at *string) Value { return pathValue{Text(at)} }

// IsPath reports whether the value of the setting is a [Path].
func (s Setting) IsPath() bool {
	_, is := s.Value.(pathValue)
	return is
}

// suspectCharacter returns the character of a word that its author probably does not mean, or nil.
func (s Setting) suspectCharacter(word string) *plain.Typo {
	switch s.Value.(type) {
	case scalarValue[time.Duration], sizeValue:
		return nil // their parsers accept all spaces, and name other characters
	}
	switch {
	case len(word) > 1 && strings.ContainsAny(word[:1], `"'`) && word[0] == word[len(word)-1]:
		return &plain.Typo{Column: 1, Text: "the quotes are a part of the value; remove them"}
	case s.IsPath():
		return plain.StrayInPath(word)
	case s.Secret: // a variable from a Secret of Kubernetes often ends with a line end
		return plain.Stray(strings.TrimRight(word, " \r\n"))
	}
	return plain.Stray(word)
}
