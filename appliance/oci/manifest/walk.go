package manifest

import (
	"bytes"
	"encoding/json/jsontext"
	"iter"
	"unicode/utf8"

	"skerry.dev/skerry/appliance/plain"
)

// The functions of this file take JSON apart without decoding it, because a decoder merges keys that are equal or
// differ in case. They return parts of their input, and end at the first syntax error.

// items returns the values in a list. For an object it returns keys and values in turn.
func items(list []byte) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		tokens := plain.NewTokens(list)
		defer tokens.Release()
		if _, err := tokens.ReadToken(); err != nil {
			return
		}

		for kind := tokens.PeekKind(); kind != ']' && kind != '}'; kind = tokens.PeekKind() {
			value, err := tokens.ReadValue()
			end := int(tokens.InputOffset())
			if err != nil || !yield(list[end-len(value):end]) {
				return
			}
		}
	}
}

// members returns the keys of an object, decoded, with their values. Other values than objects have no members.
func members(object []byte) iter.Seq2[[]byte, []byte] {
	return func(yield func(key, value []byte) bool) {
		if len(object) == 0 || object[0] != '{' {
			return
		}

		var key []byte
		for item := range items(object) {
			if key == nil {
				key = item
				continue
			}
			if !yield(unquote(key), item) {
				return
			}
			key = nil
		}
	}
}

// unquote returns the content of a string, as encoding/json decodes it. Other values have no content.
func unquote(quoted []byte) []byte {
	if len(quoted) < 2 || quoted[0] != '"' {
		return nil
	}
	if text := quoted[1 : len(quoted)-1]; bytes.IndexByte(text, '\\') < 0 && utf8.Valid(text) {
		return text
	}
	text, _ := jsontext.AppendUnquote(nil, quoted) // it replaces invalid UTF-8, and also reports that
	return text
}
