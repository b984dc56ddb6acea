package plain

import (
	"bytes"
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"
)

// curly has the quotes that word processors put in the place of straight ones.
const curly = "“”„‟‘’‚‛«»"

// A Typo is a mistake at one place of a text. Its message does not repeat the text, which may have secrets.
type Typo struct {
	Line   int    // from 1; 0 in a single value
	Column int    // in characters, from 1; 0 if it is not known
	Text   string // the cause and the remedy
}

// Error returns the place, the cause and the remedy.
func (t *Typo) Error() string {
	switch {
	case t.Line == 0:
		return fmt.Sprintf("character %d: %s", t.Column, t.Text)
	case t.Column == 0:
		return fmt.Sprintf("line %d: %s", t.Line, t.Text)
	}
	return fmt.Sprintf("line %d, column %d: %s", t.Line, t.Column, t.Text)
}

// typoAt returns a Typo at a byte of text.
func typoAt(text []byte, at int, cause string) *Typo {
	before := text[:at]
	line := before[bytes.LastIndexByte(before, '\n')+1:]
	return &Typo{bytes.Count(before, []byte("\n")) + 1, utf8.RuneCount(line) + 1, cause}
}

// Stray returns the first character of a single value that its author probably does not mean, or nil. Such characters
// are curly quotes around the value, a space at either end, and characters without a glyph. Inside of a sentence, all
// kinds of spaces are accepted.
func Stray(value string) *Typo {
	sentence := strings.Contains(strings.TrimSpace(value), " ")
	column := 0
	for i, r := range value {
		column++
		edge := i == 0 || i+utf8.RuneLen(r) == len(value)
		inside := r != ' ' && !sentence || r > unicode.MaxASCII && strings.HasSuffix(value[:i], ":")
		if blank(r) && (edge || inside) || quote(r) && (i == 0 || edge && !sentence) {
			return &Typo{Column: column, Text: describe(r)}
		}
	}
	return nil
}

// StrayInPath is [Stray] for a path. It also finds the parts that only a shell replaces.
func StrayInPath(path string) *Typo {
	switch {
	case strings.HasPrefix(path, "~"):
		return &Typo{Column: 1, Text: "only a shell reads ~ as a home directory; write the full path"}
	case strings.HasPrefix(path, "$"):
		return &Typo{Column: 1, Text: "only a shell reads $ as a variable; write the full path"}
	}
	return Stray(path)
}

// Trim removes spaces and characters without a glyph from both ends of s.
func Trim(s string) string { return strings.TrimFunc(s, blank) }

// Unquote is [Trim], and also removes straight and curly quotes. It is for names, which cannot have quotes.
func Unquote(s string) string {
	return strings.TrimFunc(s, func(r rune) bool { return blank(r) || quote(r) || r == '"' || r == '\'' })
}

func quote(r rune) bool { return strings.ContainsRune(curly, r) }

// blank reports whether r leaves no mark on a screen.
func blank(r rune) bool { return unicode.IsSpace(r) || unicode.In(r, unicode.Cc, unicode.Cf) }

// describe returns the name of a stray character, and the remedy.
func describe(r rune) string {
	name := "an invisible character"
	remedy := "remove it"
	switch {
	case quote(r):
		return fmt.Sprintf("a curly quote %c (%U); replace it with a straight quote, or remove it", r, r)
	case r == ' ':
		return "a space; remove it"
	case r == '\t':
		return "a tab; remove it, or replace it with spaces"
	case r == '\r':
		name = "a carriage return"
		remedy = "save the file with Unix line endings (LF)"
	case r == '\n':
		name = "a line end"
	case r == '\u00a0', r == '\u202f', r == '\u2007':
		name = "a non-breaking space"
		remedy = "remove it, or replace it with an ordinary space"
	case unicode.IsSpace(r):
		name = "a special space"
		remedy = "remove it, or replace it with an ordinary space"
	case r == '\u200b', r == '\u2060':
		name = "a zero-width space"
	case r == '\ufeff':
		name = "a byte order mark"
	case unicode.Is(unicode.Pd, r):
		name = "a long dash"
		remedy = "replace it with a hyphen (-)"
	}
	return fmt.Sprintf("%s (%U); %s", name, r, remedy)
}
