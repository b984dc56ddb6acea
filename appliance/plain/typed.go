package plain

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"strconv"

	"go.yaml.in/yaml/v3"

	"skerry.dev/skerry/appliance/lazy"
)

var (
	leadingZero = lazy.Regexp(`^[-+]?0[0-7_]+$`)
	shortRange  = lazy.Regexp(`(?m)>[1-9][ \t]*(#.*)?\r?$`)
	knownTag    = lazy.Regexp(`^!!(str|int|float|bool|null|binary|timestamp|map|seq|merge)$`)
	thousands   = lazy.Regexp(`^[1-9]\d{0,2}\.000$`)
)

// CheckTyped is [CheckYAML] for text that a person has typed. It returns a [*Typo] if text is not YAML, or if a parser
// would read a key or a value otherwise than its author. Values in straight quotes, and blocks of text, are accepted as
// they are.
func CheckTyped(text []byte) error { return new(Tally).Typed(text) }

// Typed is [CheckTyped] for one more text.
func (t *Tally) Typed(text []byte) error {
	ranges := linesWithRanges(text)
	return explained(text, t.yaml(text, func(n *yaml.Node) error { return cmp.Or(misread(n, ranges), strayAnchor(n)) }))
}

// linesWithRanges returns the numbers of the lines that end with a range of versions such as >4. For YAML, that is the
// header of a block of text.
func linesWithRanges(text []byte) map[int]bool {
	found, line, from := map[int]bool{}, 1, 0
	for _, at := range shortRange().FindAllIndex(text, EntriesMax) {
		line += bytes.Count(text[from:at[0]], []byte("\n"))
		found[line], from = true, at[0]
	}
	return found
}

// Explained is [Tally.YAML], but returns a [*Typo] if text is not YAML.
func (t *Tally) Explained(text []byte) error { return explained(text, t.YAML(text)) }

func explained(text []byte, err error) error {
	if err == nil || errors.Is(err, ErrLimit) || errors.As(err, new(*Typo)) {
		return err
	}
	return ExplainYAML(text, err)
}

// misread returns a [*Typo] for the first node in n that does not mean what it seems to. ranges is the result
// of [linesWithRanges].
func misread(n *yaml.Node, ranges map[int]bool) error {
	if n.Style == yaml.FoldedStyle && n.Value == "" && ranges[n.Line] {
		return &Typo{n.Line, n.Column, special('>')}
	}
	if n.Kind == yaml.ScalarNode && n.Style == 0 {
		if typo := Stray(n.Value).In(n); typo != nil {
			return typo
		}
	}
	if cause := misleading(n); cause != "" {
		return &Typo{n.Line, n.Column, cause}
	}
	for _, inner := range n.Content {
		if err := misread(inner, ranges); err != nil {
			return err
		}
	}
	return nil
}

// strayAnchor returns a [*Typo] for an unquoted value of a Secret or a ConfigMap that has an anchor without an alias.
// YAML reads the password "&a b" as "b".
func strayAnchor(root *yaml.Node) error {
	var values []*yaml.Node
	used := map[*yaml.Node]bool{}
	for todo := []*yaml.Node{root}; len(todo) > 0; todo = todo[1:] {
		n := todo[0]
		used[n.Alias] = true
		todo = append(todo, n.Content...)
		for i := 0; n.Kind == yaml.MappingNode && i+1 < len(n.Content); i += 2 {
			if key := n.Content[i].Value; key == "data" || key == "stringData" {
				values = append(values, n.Content[i+1].Content...)
			}
		}
	}
	for _, n := range values {
		if n.Kind == yaml.ScalarNode && n.Style == 0 && n.Anchor != "" && !used[n] {
			return &Typo{n.Line, n.Column, special('&')}
		}
	}
	return nil
}

// In moves the Typo of a single value to its place in the scalar n. It returns nil if t is nil.
func (t *Typo) In(n *yaml.Node) *Typo {
	if t == nil {
		return nil
	}
	column := n.Column + t.Column - 1
	if n.Style&(yaml.SingleQuotedStyle|yaml.DoubleQuotedStyle) != 0 {
		column++
	}
	return &Typo{n.Line, column, t.Text}
}

// misleading returns why YAML gives a node a meaning that few people expect, or "".
func misleading(n *yaml.Node) string {
	switch {
	case n.Style&yaml.TaggedStyle != 0 && !knownTag().MatchString(n.Tag): // the tag may be the start of a password
		return special('!') + ". Tags such as !vault are not supported, so decrypt or render the file first"
	case n.Kind != yaml.ScalarNode, n.Style != 0, len(n.Value) > amountBytesMax:
	case thousands().MatchString(n.Value):
		return "YAML reads the point as a decimal point, so that 1.000 is 1; remove the point, or put a text in quotes"
	case leadingZero().MatchString(n.Value):
		if octal, err := strconv.ParseInt(n.Value, 0, 64); err != nil || octal > 7 || octal < -7 {
			return "YAML reads a number with a leading zero as octal, so that 010 is 8; remove the zero, or put a text " +
				"in quotes"
		}
	}
	return ""
}

// special returns the message for a value that begins with one of YAML's indicators.
func special(c byte) string {
	example := map[byte]string{'[': `, as in "[::]:5000"`, '*': `, as in "*.example.com"`, '>': `, as in ">=4"`}[c]
	return fmt.Sprintf("%c has a special meaning at the beginning of a value; put the value in straight quotes%s",
		c, example)
}
