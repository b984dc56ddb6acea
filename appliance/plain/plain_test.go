package plain_test

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"unicode/utf16"

	"skerry.dev/skerry/appliance/plain"
)

// wide writes text as Windows does, with the low byte first or with the high one.
func wide(text string, low bool) string {
	var b strings.Builder
	for _, unit := range utf16.Encode([]rune(text)) {
		if low {
			b.Write([]byte{byte(unit), byte(unit >> 8)})
		} else {
			b.Write([]byte{byte(unit >> 8), byte(unit)})
		}
	}
	return b.String()
}

func TestTextIsReadAsItWasWritten(t *testing.T) {
	const text = "name: Zürich 🚢\r\n"
	for how, written := range map[string]string{
		"UTF-8":                   text,
		"UTF-8 with a mark":       "\ufeff" + text,
		"UTF-16, low byte first":  wide("\ufeff"+text, true),
		"UTF-16, high byte first": wide("\ufeff"+text, false),
	} {
		file := filepath.Join(t.TempDir(), "file")
		if err := os.WriteFile(file, []byte(written), 0o600); err != nil {
			t.Fatal(err)
		}
		if got, err := plain.ReadFile(file); string(got) != text || err != nil {
			t.Errorf("%s: %q, %v", how, got, err)
		}
		line, err := plain.ReadLine(strings.NewReader(written), 100)
		if line != text || err != nil {
			t.Errorf("%s: first line %q, %v", how, line, err)
		}
	}
	for _, other := range []string{"", "a", "\x00\x00", "0\x82\x01\x00", "caf\xe9"} {
		if got := plain.Text([]byte(other)); string(got) != other {
			t.Errorf("%q became %q", other, got)
		}
	}
	if got := plain.Text([]byte("a\rb\r")); string(got) != "a\nb\n" {
		t.Errorf("lines that end with a carriage return alone: %q", got)
	}
	if _, err := plain.ReadFile(t.TempDir()); err == nil {
		t.Error("a directory was read")
	}
}

func TestJSONStaysTheSameValue(t *testing.T) {
	const value = "a\x1b\x7f\u009b\u202e\U000e0001\ufffd Zürich 🚢"
	text, err := json.Marshal(value)
	if err != nil {
		t.Fatal(err)
	}
	shown := plain.JSON(text)
	if plain.Visible(string(shown)) != string(shown) {
		t.Errorf("it has control characters: %q", shown)
	}
	var got string
	if err := json.Unmarshal(shown, &got); err != nil || got != value {
		t.Errorf("%s is %q, %v", shown, got, err)
	}
}

func TestTextThatIsShownCommandsNoTerminal(t *testing.T) {
	for text, want := range map[string][2]string{ // as Visible and as Line show it
		"Zürich 🚢 \\x1b":       {"Zürich 🚢 \\x1b", "Zürich 🚢 \\x1b"},
		"a\x1b[2Jb":            {`a\x1b[2Jb`, `a\x1b[2Jb`},
		"a\u009b2Jb\x9b\x7f":   {`a\u009b2Jb\x9b\x7f`, `a\u009b2Jb\x9b\x7f`},
		"a\u202eb\u2066\ufffd": {"a\\u202eb\\u2066\ufffd", "a\\u202eb\\u2066\ufffd"},
		"a\r\b\x00":            {`a\r\b\x00`, `a\r\b\x00`},
		"two\nlines\tin":       {"two\nlines\tin", `two\nlines\tin`},
	} {
		if got := plain.Visible(text); got != want[0] {
			t.Errorf("%q is shown as %q, want %q", text, got, want[0])
		}
		if got := plain.Line(text); got != want[1] {
			t.Errorf("%q in a line is shown as %q, want %q", text, got, want[1])
		}
	}
}

func TestACommandLineIsOneForTheShell(t *testing.T) {
	if got, want := plain.Command("a", "b c", "it's", "x\x1b'\"\n"), `a 'b c' 'it'\''s' $'x\x1b\'"\n'`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestMarksAfterCatAreRemoved(t *testing.T) {
	const joined = "\ufeffa\r\n\ufeffb\r\n"
	for _, written := range []string{joined, wide(joined, true), wide(joined, false), joined[len("\ufeff"):]} {
		if got := plain.Text([]byte(written)); string(got) != "a\r\nb\r\n" {
			t.Errorf("%q became %q", written, got)
		}
	}
}

func TestUTF16WithoutAMarkIsRefused(t *testing.T) {
	for _, low := range []bool{true, false} {
		written := []byte(wide(`{"name": "a"}`+"\r\n", low))
		file := filepath.Join(t.TempDir(), "file")
		if err := os.WriteFile(file, written, 0o600); err != nil {
			t.Fatal(err)
		}

		_, ofFile := plain.ReadFile(file)
		_, ofLine := plain.ReadLine(strings.NewReader(string(written)), 100)
		for reader, err := range map[string]error{
			"file": ofFile,
			"line": ofLine,
			"JSON": plain.UnmarshalJSON(written, new(any)),
			"YAML": new(plain.Tally).Explained(written),
		} {
			if err == nil || !strings.Contains(err.Error(), "UTF-16 without a byte order mark; save it as UTF-8") {
				t.Errorf("%s, low byte first %t: %v", reader, low, err)
			}
		}
	}

	const binaryKey = "\x00\x9f\x12\x34\x00"
	if got, err := plain.CheckedText("key", []byte(binaryKey)); string(got) != binaryKey || err != nil {
		t.Errorf("a binary key became %q, %v", got, err)
	}
}
