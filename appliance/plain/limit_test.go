package plain_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"unicode/utf8"

	"golang.org/x/text/encoding/unicode"
	"sigs.k8s.io/yaml"

	"skerry.dev/skerry/appliance/plain"
)

// doubling returns YAML in which each value uses the value before it twice.
func doubling(first, next string, levels int) string {
	text := "v0: &v0 " + first + "\n"
	for i := range levels {
		text += fmt.Sprintf("v%d: &v%[1]d "+next+"\n", i+1, i)
	}
	return text
}

func nested(levels int, inner string) string {
	return strings.Repeat("[", levels) + inner + strings.Repeat("]", levels)
}

func TestYAMLIsLimitedByWhatItBecomes(t *testing.T) {
	long := "a: &a " + strings.Repeat("x", 200_000) + "\n"
	many := strings.Repeat("- a\n", plain.EntriesMax)
	wide, err := unicode.UTF16(unicode.BigEndian, unicode.UseBOM).NewEncoder().String(many + "- a\n")
	if err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct{ text, want string }{
		"nothing":            {"", ""},
		"an empty document":  {"---\n---\n", ""},
		"a bundle, 20 times": {long + "b: [" + strings.Repeat("*a,", 20) + "]", ""},
		"a bundle, 21 times": {long + "b: [" + strings.Repeat("*a,", 21) + "]", "4 MiB"},
		"aliases that JSON escapes": {
			"a: &a '" + strings.Repeat("<", 4000) + "'\nb:\n" + strings.Repeat("- *a\n", 200), "4 MiB",
		},
		"aliases as keys":           {long + "b:\n" + strings.Repeat("- *a : 1\n", 21), "4 MiB"},
		"aliases in all documents":  {strings.Repeat(long+"b: [*a, *a, *a]\n---\n", 7), "4 MiB"},
		"a merge key":               {"a: &a {x: 1}\nb: {<<: *a, y: 2}", ""},
		"merge keys that double":    {doubling("{x: 1}", "{<<: [*v%[2]d, *v%[2]d]}", 80), "200000"},
		"lists that double":         {doubling("[]", "[*v%[2]d, *v%[2]d]", 80), "200000"},
		"an alias in its anchor":    {"&a [*a]", "no end"},
		"the deepest YAML":          {nested(plain.DepthMax, "a"), ""},
		"deeper YAML":               {nested(plain.DepthMax+1, "a"), "100 levels"},
		"the deepest JSON":          {nested(plain.DepthMax, "1"), ""},
		"deeper JSON":               {nested(plain.DepthMax+1, "1"), "100 levels"},
		"deeper by an alias":        {"- &a " + nested(60, "") + "\n- " + nested(60, "*a"), "100 levels"},
		"brackets in a JSON string": {`["\"` + strings.Repeat("[,", plain.EntriesMax) + `"]`, ""},
		"the longest list":          {many, ""},
		"a longer list":             {many + "- a\n", "200000"},
		"a longer list in UTF-16":   {wide, "200000"},
		"the longest list in JSON":  {"[" + strings.Repeat("{},", plain.EntriesMax-1) + "{}]", ""},
		"a longer list in JSON":     {"[" + strings.Repeat("{},", plain.EntriesMax) + "{}]", "200000"},
		"many comments":             {strings.Repeat("- a # b\n", plain.EntriesMax/2+1), "200000"},
		"empty documents":           {strings.Repeat("---\n", plain.EntriesMax+1), "200000"},
		"a prefix for tags":         {"%TAG !e! tag:example.com,2000:\n---\n!e!a b", ""},
		"a long prefix for tags":    {"%TAG !e! " + strings.Repeat("x", 300) + "\n---\n!e!a b", "256 bytes"},
	} {
		err := plain.CheckYAML([]byte(c.text))
		if c.want == "" && err != nil {
			t.Errorf("%s: %v", name, err)
		}
		if c.want != "" && (!errors.Is(err, plain.ErrLimit) || !strings.Contains(err.Error(), c.want)) {
			t.Errorf("%s: %v, want a limit of %s", name, err, c.want)
		}
	}
	if err := plain.CheckYAML([]byte("a: [")); err == nil || errors.Is(err, plain.ErrLimit) {
		t.Errorf("no YAML: %v, want the error of the parser", err)
	}
}

func TestFilesAreReadUpToALimit(t *testing.T) {
	name := filepath.Join(t.TempDir(), "objects.yaml")
	if err := os.WriteFile(name, bytes.Repeat([]byte("a"), plain.FileBytesMax), 0o600); err != nil {
		t.Fatal(err)
	}
	if text, err := plain.ReadFile(name); err != nil || len(text) != plain.FileBytesMax {
		t.Errorf("the largest file: %d bytes, %v", len(text), err)
	}
	if err := os.Truncate(name, plain.FileBytesMax+1); err != nil {
		t.Fatal(err)
	}
	_, err := plain.ReadFile(name)
	if !errors.Is(err, plain.ErrLimit) || err.Error() != name+" is over the limit of 16 MiB" {
		t.Errorf("a larger file: %v", err)
	}
}

// extentOf returns the entries and the depth of a decoded value.
func extentOf(v any) (entries, depth int) {
	var inner []any
	switch v := v.(type) {
	case []any:
		inner = v
	case map[string]any:
		for _, value := range v {
			inner = append(inner, value)
		}
	default:
		return 0, 0
	}
	for _, value := range inner {
		e, d := extentOf(value)
		entries, depth = entries+e, max(depth, d)
	}
	return entries + len(inner), depth + 1
}

// The parser that reads objects is another one than that of the check. It makes nothing past the limits of a text that
// has passed.
func FuzzCheckYAML(f *testing.F) {
	for _, seed := range []string{
		"a: &a [1, 2]\nb: *a", "a: &a {x: 1}\nb: {<<: *a}", "? a\n: b", `["a":b, c: ]`, `{"a":[{},"\"["]}`, "&a [*a]",
		nested(plain.DepthMax, "a"), nested(plain.DepthMax+1, ""), doubling("[]", "[*v%[2]d, *v%[2]d]", 8),
	} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		var tree any
		if plain.CheckYAML(text) != nil || yaml.Unmarshal(text, &tree) != nil {
			return
		}
		if entries, depth := extentOf(tree); entries > plain.EntriesMax || depth > plain.DepthMax {
			t.Errorf("%d entries in %d levels have passed", entries, depth)
		}
		if js, err := json.Marshal(tree); err != nil || plain.CheckJSON(js) != nil {
			t.Errorf("the same value is refused as JSON: %s, %v", js, err)
		}
	})
}

// Text reads the same in each encoding, and what is shown has only characters with a glyph.
func FuzzText(f *testing.F) {
	for _, seed := range []string{"a: b\n", "a\rb\r", "\x1b[2J\u202e", "é\r\n", "\xff\xfe", "\U0001f600"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, s string) {
		if shown := plain.Line(s); !utf8.ValidString(shown) || strings.ContainsAny(shown, "\x00\x1b\n\r\u202e") {
			t.Errorf("%q is shown as %q", s, shown)
		}
		s = "# " + strings.ToValidUTF8(s, "?")
		for _, order := range []unicode.Endianness{unicode.BigEndian, unicode.LittleEndian} {
			wide, err := unicode.UTF16(order, unicode.UseBOM).NewEncoder().Bytes([]byte(s))
			if got := plain.Text(wide); err != nil || !bytes.Equal(got, plain.Text([]byte(s))) {
				t.Errorf("%q in UTF-16 is read as %q, %v", s, got, err)
			}
		}
	})
}
