package manifest

import (
	"bytes"
	"encoding/json"
	"iter"
	"unicode/utf8"

	"skerry.dev/skerry/appliance/plain"
)

// The functions of this file take valid JSON apart without decoding it. encoding/json cannot be used for that, because
// it merges keys that are equal or differ in case, and its tokens cost more than the whole parser. For invalid
// JSON, their results have no meaning, but they do not panic.

// items returns the values in a list. For an object it returns keys and values in turn.
func items(list []byte) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		for value, rest := cut(list[1:]); value != nil && yield(value); {
			value, rest = cut(rest)
		}
	}
}

// members returns the keys of an object, decoded, with their values. Other values than objects have no members.
func members(object []byte) iter.Seq2[[]byte, []byte] {
	return func(yield func(key, value []byte) bool) {
		if len(object) == 0 || object[0] != '{' {
			return
		}
		for key, rest := cut(object[1:]); key != nil; key, rest = cut(rest) {
			var value []byte
			if value, rest = cut(rest); !yield(unquote(key), value) {
				return
			}
		}
	}
}

// cut returns the next value and the text after it. At the end of a list or an object, value is nil.
func cut(text []byte) (value, rest []byte) {
	for len(text) > 0 && (text[0] <= ' ' || text[0] == ',' || text[0] == ':') {
		text = text[1:]
	}
	if len(text) == 0 {
		return nil, nil
	}
	var n int
	switch text[0] {
	case ']', '}':
		return nil, nil
	case '"':
		n = stringLen(text)
	case '[', '{':
		n = nestedLen(text)
	default:
		n = max(1, bytes.IndexAny(text, ",]} \t\r\n"))
	}
	return text[:n], text[n:]
}

// stringLen returns the length of the string at the beginning of text, with its quotes.
func stringLen(text []byte) int { return min(plain.StringEnd(text, 0)+1, len(text)) }

// nestedLen returns the length of the list or object at the beginning of text.
func nestedLen(text []byte) int {
	for n, depth := 0, 0; n < len(text); n++ {
		switch text[n] {
		case '"':
			n += stringLen(text[n:]) - 1
		case '[', '{':
			depth++
		case ']', '}':
			if depth--; depth == 0 {
				return n + 1
			}
		}
	}
	return len(text)
}

// unquote returns the content of a string, as encoding/json decodes it. Other values have no content.
func unquote(quoted []byte) []byte {
	if len(quoted) < 2 || quoted[0] != '"' {
		return nil
	}
	if text := quoted[1 : len(quoted)-1]; bytes.IndexByte(text, '\\') < 0 && utf8.Valid(text) {
		return text
	}
	var text string
	_ = json.Unmarshal(quoted, &text) // the string is valid
	return []byte(text)
}
