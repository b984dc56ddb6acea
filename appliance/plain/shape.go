package plain

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"io"
	"unicode/utf8"

	"go.yaml.in/yaml/v3"

	"skerry.dev/skerry/appliance/lazy"
)

// Limits of what a text of YAML or JSON becomes.
const (
	// EntriesMax counts fields and items of lists. A parser of YAML needs up to 350 bytes for each.
	EntriesMax = 200_000
	// DepthMax counts lists and mappings inside of each other.
	DepthMax = 100

	aliasBytesMax = 4 << 20 // that aliases and merge keys repeat
	tagBytesMax   = 256     // of all %TAG directives, because the parser copies a prefix for each use
)

var tagDirective = lazy.Regexp(`%TAG[ \t]+![\w!-]*[ \t]+\S+`)

// CheckYAML returns [ErrLimit] if the documents in text, YAML or JSON, would become too large or too deep when they
// are decoded. If text is not YAML, it returns the error of the parser. Every reader of YAML must call it first, and
// must have limited the length of text.
func CheckYAML(text []byte) error { return new(Tally).YAML(text) }

// CheckJSON is [CheckYAML] for a reader that accepts only JSON. It leaves mistakes of syntax to that reader.
func CheckJSON(text []byte) error {
	openings := bytes.Count(text, []byte("{")) + bytes.Count(text, []byte("["))
	if openings <= DepthMax && len(text) <= EntriesMax { // saves reading nearly every manifest once more
		return nil
	}
	return new(Tally).JSON(text)
}

// TooDeep reports whether JSON has more levels than [DepthMax].
func TooDeep(text []byte) bool {
	e, _ := measureJSON(text)
	return e.depth > DepthMax
}

// Limits are lower limits for a kind of text. 0 means the limit of all YAML.
type Limits struct {
	Entries    int // fields and items of lists
	Items      int // of all lists; a reader that makes a large struct of each item needs this limit
	Fields     int // of one mapping
	AliasBytes int
}

// A Tally holds several texts to the limits of one, for example the documents of a file. The zero value is ready.
type Tally struct {
	Max Limits

	entries, items, aliasBytes int
	fields                     int // of the largest mapping
}

// JSON is [CheckJSON] for one more text.
func (t *Tally) JSON(text []byte) error {
	e, fields := measureJSON(text)
	t.entries = t.entries + e.entries
	t.items = t.items + e.items
	t.fields = max(t.fields, fields)
	return t.check(e.depth)
}

// measureJSON returns the size of JSON without its bytes, and the fields of its largest mapping. It ends at the
// first level past the limit, or at a syntax error.
func measureJSON(text []byte) (e expandedSize, fields int) {
	tokens := NewTokens(text)
	defer tokens.Release()

	for e.depth <= DepthMax {
		parent, before := tokens.StackIndex(tokens.StackDepth())
		token, err := tokens.ReadToken()
		if err != nil {
			break
		}

		switch kind := token.Kind(); {
		case kind == ']', kind == '}':
		case parent == '[':
			e.entries++
			e.items++
		case parent == '{' && before%2 == 0: // a key
			e.entries++
			fields = max(fields, int(before/2)+1)
		}
		e.depth = max(e.depth, tokens.StackDepth())
	}
	return e, fields
}

// YAML is [CheckYAML] for one more text.
func (t *Tally) YAML(text []byte) error { return t.yaml(text, func(*yaml.Node) error { return nil }) }

// yaml adds text to the tally. Unless text is JSON, yaml calls check with each document that is within the limits.
func (t *Tally) yaml(text []byte, check func(*yaml.Node) error) error {
	if json.Valid(text) {
		return t.JSON(text)
	}
	if err := t.beforeParser(Text(text)); err != nil {
		return err
	}
	x := aliasCounter{Tally: t, anchors: map[*yaml.Node]expandedSize{}}
	for in := yaml.NewDecoder(bytes.NewReader(text)); ; {
		var doc yaml.Node // a node has its aliases as pointers
		if err := in.Decode(&doc); errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
		if _, err := x.measure(doc.Content[0], 0); err != nil {
			return err
		}
		if err := check(&doc); err != nil {
			return err
		}
	}
}

// beforeParser bounds the memory of the parser itself. It counts each character that can begin an entry or a
// comment, also in strings, because only a parser can tell those apart.
func (t *Tally) beforeParser(text []byte) error {
	word := func(i int) bool {
		return i >= 0 && i < len(text) && text[i] >= '/' && text[i] <= 'z' && text[i] != ':' && text[i] != ']'
	}
	for i, c := range text {
		switch c {
		case ',', '[', '{', '?':
			t.entries++
		case '#': // the parser keeps comments
			if !word(i-1) && (i == 0 || text[i-1] != '#') {
				t.entries++
			}
		case ':':
			if !word(i-1) || !word(i+1) {
				t.entries++
			}
		case '-':
			if i+1 == len(text) || text[i+1] <= ' ' || text[i+1] > '~' {
				t.entries++
			}
		}
	}
	tagBytes := 0
	for _, at := range tagDirective().FindAllIndex(text, tagBytesMax) {
		if tagBytes += at[1] - at[0]; tagBytes > tagBytesMax {
			return Limitf("the %%TAG directives are over the limit of %s: remove them", Bytes(tagBytesMax))
		}
	}
	return t.check(0)
}

func (t *Tally) check(depth int) error {
	entries := cmp.Or(t.Max.Entries, EntriesMax)
	repeated := cmp.Or(t.Max.AliasBytes, aliasBytesMax)
	switch {
	case depth > DepthMax:
		return Limitf("lists and fields are nested deeper than the limit of %d levels", DepthMax)
	case t.aliasBytes > repeated:
		return Limitf("aliases (*name) repeat more text than the limit of %s", Bytes(repeated))
	case t.entries > entries:
		return Limitf("there are more fields and list items than the limit of %d", entries)
	case t.fields > cmp.Or(t.Max.Fields, entries):
		return Limitf("a mapping has more fields than the limit of %d", cmp.Or(t.Max.Fields, entries))
	case t.items > cmp.Or(t.Max.Items, entries):
		return Limitf("there are more list items than the limit of %d", cmp.Or(t.Max.Items, entries))
	}
	return nil
}

// lenInJSON returns at least the length of text in JSON, which writes some characters in six bytes.
func lenInJSON(text string) (n int) {
	for _, c := range text {
		switch {
		case c == '\n', c == '"', c == '\\':
			n += len(`\n`)
		case c < ' ', c == '<', c == '>', c == '&', c == '\u2028', c == '\u2029':
			n += len(`\u0000`)
		default:
			n += utf8.RuneLen(c)
		}
	}
	return n
}

// An expandedSize is the size of a value, with copies in the place of its aliases.
type expandedSize struct{ entries, items, bytes, depth int }

// An aliasCounter adds the copies that aliases stand for to a tally, and does not make them.
type aliasCounter struct {
	*Tally
	anchors map[*yaml.Node]expandedSize // of the values that have ended
}

// measure returns the size of n, which is inside of so many lists and mappings.
func (x aliasCounter) measure(n *yaml.Node, depth int) (expandedSize, error) {
	if n.Kind == yaml.AliasNode {
		e, ended := x.anchors[n.Alias]
		if !ended {
			return e, Limitf("the alias *%.64s is inside of its own anchor, so the value has no end", n.Value)
		}
		x.entries = x.entries + e.entries
		x.items = x.items + e.items
		x.aliasBytes = x.aliasBytes + e.bytes
		return e, x.check(depth + e.depth)
	}
	e := expandedSize{entries: len(n.Content), bytes: lenInJSON(n.Value)}
	if n.Kind == yaml.MappingNode {
		e.entries /= 2
		x.fields = max(x.fields, e.entries)
	} else {
		e.items, x.items = len(n.Content), x.items+len(n.Content)
	}
	if n.Kind != yaml.ScalarNode {
		e.depth = 1
	}
	if err := x.check(depth + e.depth); err != nil {
		return e, err
	}
	for _, child := range n.Content {
		inner, err := x.measure(child, depth+1)
		if err != nil {
			return e, err
		}
		e = expandedSize{e.entries + inner.entries, e.items + inner.items, e.bytes + inner.bytes, max(e.depth, inner.depth+1)}
	}
	if n.Anchor != "" {
		x.anchors[n] = e
	}
	return e, nil
}
