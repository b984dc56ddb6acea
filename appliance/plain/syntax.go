package plain

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"sort"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"go.yaml.in/yaml/v3"

	"skerry.dev/skerry/appliance/lazy"
)

// explainBytesMax is the size of the largest text that is parsed again, about 20 times, to find the line of an error.
const explainBytesMax = 128 << 10

var (
	parserLine = lazy.Regexp(`^yaml: (?:line (\d+): )?`)
	// indicator finds a value that begins with an indicator of YAML, and is not what the indicator stands for.
	indicator = lazy.Regexp(`(?:: |- |\[|, ) *(\[[0-9A-Fa-f:.]*(?:%\w+)?\]:|>[= ]*v?\d|[*@%` + "`" + `])`)
)

// ExplainYAML returns the place and the cause of err, which the parser has returned for text. The parser itself often
// names the line where the enclosing mapping begins, or none. The text must be within the limits of [CheckYAML].
func ExplainYAML(text []byte, err error) *Typo {
	if typo := CheckUTF8(text); typo != nil {
		return typo
	}
	whole := err.Error()
	typo := &Typo{Line: 1, Text: "not YAML: " + parserLine().ReplaceAllString(whole, "")}
	if found := parserLine().FindStringSubmatch(whole); found != nil && found[1] != "" {
		typo.Line, _ = strconv.Atoi(found[1]) // it has only digits
	}
	if len(text) > explainBytesMax || parserError(text) != whole {
		return typo
	}
	starts := []int{0} // of the lines, and the end of the text
	for line := range bytes.Lines(text) {
		starts = append(starts, starts[len(starts)-1]+len(line))
	}
	typo.Line = sort.Search(len(starts)-1, func(n int) bool { return parserError(text[:starts[n]]) == whole })
	from := starts[typo.Line-1]
	if parserError(bytes.Map(retyped, text)) != whole {
		for n := typo.Line; n > 0; n-- {
			if at, r := firstRetyped(text[starts[n-1]:starts[n]]); at >= 0 {
				return typoAt(text, starts[n-1]+at, describe(r))
			}
		}
	}
	if bytes.HasPrefix(text[from:], []byte("```")) {
		return typoAt(text, from, "the ``` of Markdown; remove these lines")
	}
	if at := indicator().FindSubmatchIndex(text[from:starts[typo.Line]]); at != nil {
		return typoAt(text, from+at[2], special(text[from+at[2]]))
	}
	if strings.Contains(whole, "mapping values are not allowed") {
		typo.Text += "; check the indentation and the space after each colon, and put a value with a colon in quotes"
	}
	return typo
}

// parserError returns the message of the parser for text, or "" if text is YAML.
func parserError(text []byte) string {
	for in := yaml.NewDecoder(bytes.NewReader(text)); ; {
		if err := in.Decode(new(yaml.Node)); errors.Is(err, io.EOF) {
			return ""
		} else if err != nil {
			return err.Error()
		}
	}
}

// retyped returns the character that a person sees in the place of r, or -1 if r is invisible.
func retyped(r rune) rune {
	switch {
	case r == '\n', r == '\r':
		return r
	case unicode.IsSpace(r):
		return ' '
	case blank(r):
		return -1
	case quote(r):
		return '"'
	case unicode.Is(unicode.Pd, r):
		return '-'
	}
	return r
}

// firstRetyped returns the first character of a line that [retyped] changes, and its index or -1. It skips a comment.
func firstRetyped(line []byte) (int, rune) {
	for i, r := range string(line) {
		if r == '#' && (i == 0 || line[i-1] == ' ') {
			break
		}
		if retyped(r) != r {
			return i, r
		}
	}
	return -1, 0
}

// CheckUTF8 returns the first byte of text that is not UTF-8, or nil. It also reports UTF-16 without a mark.
func CheckUTF8(text []byte) *Typo {
	if lacksMark(text) {
		return typoAt(text, 0, noMark)
	}
	for i := 0; i < len(text); {
		r, size := utf8.DecodeRune(text[i:])
		if r == utf8.RuneError && size == 1 {
			return typoAt(text, i, "the character is not UTF-8; save the file as UTF-8")
		}
		i += size
	}
	return nil
}

// UnmarshalJSON is [json.Unmarshal] for a file that a person has saved. It reads the encodings of [Text], and returns a
// [*Typo] for a mistake of syntax.
func UnmarshalJSON(text []byte, into any) error {
	text = Text(text)
	err := json.Unmarshal(text, into)
	var syntax *json.SyntaxError
	if !errors.As(err, &syntax) {
		return err
	}

	// The offset is after the last byte of the wrong character.
	_, size := utf8.DecodeLastRune(text[:syntax.Offset])
	at := int(syntax.Offset) - size

	cause := err.Error()
	switch r, _ := utf8.DecodeRune(text[at:]); {
	case lacksMark(text):
		cause = noMark
	case strings.Contains(cause, "unexpected end"):
		cause = "the text ends too early; copy all of it"
	case strings.Contains(cause, "escape sequence"): // the library quotes the characters that follow
		cause = "a backslash without a valid escape sequence; write a backslash twice"
	case retyped(r) != r:
		cause = describe(r)
	case r == '\'':
		cause = "a single quote; replace it with a double quote"
	case r == '/', r == '#':
		cause = "a comment; remove it"
	case (r == ']' || r == '}') && bytes.HasSuffix(bytes.TrimSpace(text[:at]), []byte(",")):
		cause = "a comma after the last item; remove the comma"
	}
	return typoAt(text, at, "not JSON: "+cause)
}
