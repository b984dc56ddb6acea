package plain_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"skerry.dev/skerry/appliance/plain"
)

func TestTypedYAMLNamesPlaceAndCause(t *testing.T) {
	for _, c := range [][2]string{
		{"a:\n\u00a0\u00a0b: 1\n", "line 2, column 1: a non-breaking space (U+00A0)"},
		{"a:\n  b: 1\n\tc: 2\n", "line 3, column 1: a tab"},
		{"a: 1\nb:\u00a02\nc: 3\n", "line 2, column 3: a non-breaking space"},
		{"a:\u00a0one two\n", "line 1, column 3: a non-breaking space"},
		{"a: rack\u00a0\n", "line 1, column 8: a non-breaking space"},
		{"ä: qu\u200bay\n", "line 1, column 6: a zero-width space (U+200B)"},
		{"# “fine”\na: [x, “y”]\n", "line 2, column 8: a curly quote “ (U+201C)"},
		{"a: “b: c”\n", "line 1, column 4: a curly quote"},
		{"a: \"b”\nc: d\n", "line 1, column 6: a curly quote"},
		{"a: 1\nb:\n– c\nd: 2\n", "line 3, column 1: a long dash"},
		{"a: 1\nb: \x1a\n", "line 2, column 4: an invisible character (U+001A)"},
		{"a: caf\xe9\n", "line 1, column 7: the character is not UTF-8"},
		{"listen: [::]:5000\n", `line 1, column 9: [ has a special meaning`},
		{"a: 1\nb: 2\nlisten: [fd00::1]:5000\nc: 3\n", `line 3, column 9: [ has a special meaning`},
		{"a: 1\nb: [*.example.com]\n", `line 2, column 5: * has a special meaning`},
		{"```yaml\na: 1\n```\n", "line 1, column 1: the ``` of Markdown"},
		{"a: !secret\n", `line 1, column 4: ! has a special meaning`},
		{"a: 1\nsemver: >=4\nb: 2\n", `line 2, column 9: > has a special meaning`},
		{"a: 1\nsemver: >= v4.1 <5\n", `line 2, column 9: > has a special meaning`},
		{"a: {semver: >4}\n", `line 1, column 13: > has a special meaning`},
		{"a: 1\r\nsemver: >4 # valid, but empty\r\nb: 2\r\n", `line 2, column 9: > has a special meaning`},
		{"a: 010\n", "line 1, column 4: YAML reads a number with a leading zero as octal"},
		{"a: 1.000\n", "line 1, column 4: YAML reads the point as a decimal point"},
		{"a: \"\u00a0\"\nb:\n  c: 1\n  d: 2\n e: 3\nf: 4\n", "line 5: not YAML: did not find expected key"},
	} {
		if err := plain.CheckTyped([]byte(c[0])); err == nil || !strings.HasPrefix(err.Error(), c[1]) {
			t.Errorf("%q: %v, want %s", c[0], err, c[1])
		}
	}
}

func TestTypedYAMLMayHaveProse(t *testing.T) {
	for _, text := range []string{
		"a: écrivez à l’équipe\u00a0! Ask for “more”\n", "a: \"“b”\u00a0\"\n", "a: |\n  \u00a0“b”\n\n  \tc\n", "# \u00a0“\n",
		"a: [0, 007, '010', 1.5, 0.000]\n", "a: one\n\n  two three\n", "{\"a\":\t\"“\"}", "a: !!str 1\n",
		"a: >-\nb: >2\n   text\nc: '>4'\n",
	} {
		if err := plain.CheckTyped([]byte(text)); err != nil {
			t.Errorf("%q: %v", text, err)
		}
	}
}

func FuzzTypos(f *testing.F) {
	f.Add([]byte("a:\n\t- [::]:1\n"))
	f.Add([]byte(""))
	f.Fuzz(func(t *testing.T, text []byte) {
		for _, err := range []error{plain.CheckTyped(text), plain.UnmarshalJSON(text, new(any))} {
			if typo := new(plain.Typo); errors.As(err, &typo) && typo.Line < 1 {
				t.Errorf("%q: %v", text, err)
			}
		}
	})
}

func TestJSONNamesPlaceAndCause(t *testing.T) {
	for _, c := range [][2]string{
		{"{\n  “a”: 1}", "line 2, column 3: not JSON: a curly quote"},
		{"{\"a\":\u00a01}", "line 1, column 6: not JSON: a non-breaking space"},
		{"{\"a\": 1,\n}", "line 2, column 1: not JSON: a comma after the last item"},
		{"{'a': 1}", "line 1, column 2: not JSON: a single quote"},
		{"{\"a\": ", "line 1, column 6: not JSON: the text ends too early"},
		{`{"a": "x\uSecret"}`, "line 1, column 14: not JSON: a backslash without a valid escape sequence"},
		{`{"a": "C:\data"}`, "line 1, column 11: not JSON: a backslash without a valid escape sequence"},
	} {
		if err := plain.UnmarshalJSON([]byte(c[0]), new(any)); err == nil || !strings.HasPrefix(err.Error(), c[1]) {
			t.Errorf("%q: %v, want %s", c[0], err, c[1])
		}
	}
}

func TestPasswordsAsPeopleSaveThem(t *testing.T) {
	for _, file := range []string{
		"p w", "p w\r\n", "\ufeffp w \n\n", "\n p w\u00a0\u200b\nnote\n", "\xff\xfep\x00 \x00w\x00\r\x00\n\x00",
	} {
		if got := plain.Password([]byte(file)); got != "p w" {
			t.Errorf("%q is %q", file, got)
		}
	}
}

func TestSizes(t *testing.T) {
	for text, want := range map[string]int64{
		"0": 0, "010": 10, "010k": 10_000, "500 B": 500, "10GB": 1e10, "10gb": 1e10, "10G": 1e10, "10 GiB": 10 << 30,
		"10\u00a0Gi": 10 << 30, "1.1Gi": 1181116007, "1.5 kB": 1500, "1e3": 1000, "1E": 1e18, "4,000MB": 4e9, "500mb": 5e8,
		"700m":      7e8,
		"1,500,000": 1_500_000, ".5Ki": 512,
	} {
		if got, err := plain.Size(text); got != want || err != nil {
			t.Errorf("%q is %d, %v; want %d", text, got, err, want)
		}
	}
	for text, want := range map[string]string{
		"1,5GB": "comma", "1,500GB": "comma", "1.000": "integer", "9Ei": "at most",
		"-1": "non-negative", "": "expected a size", "10Mbit": "expected a size", "1e999": "expected a size", "“1G”": "curly",
	} {
		if got, err := plain.Size(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q is %d, %v; want an error with %q", text, got, err, want)
		}
	}
}

func TestDurations(t *testing.T) {
	const day = 24 * time.Hour
	for text, want := range map[string]time.Duration{
		"0": 0, "90d": 90 * day, "2w": 14 * day, "1d12h": 36 * time.Hour, "1.5d": 36 * time.Hour, "010d": 10 * day,
		"90 Days": 90 * day, "1h 30min": 90 * time.Minute, "6m": 6 * time.Minute, "720h0m0s": 30 * day, "1.5µs": 1500,
	} {
		if got, err := plain.Duration(text); got != want || err != nil {
			t.Errorf("%q is %v, %v; want %v", text, got, err, want)
		}
	}
	for text, want := range map[string]string{
		"6M": "write days", "1y": "write days", "90": "expected a duration", "-1h": "negative",
		"1d-23h": "expected a duration",
		"1,5h":   "comma", "99999w": "at most", "": "expected a duration",
	} {
		if got, err := plain.Duration(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q is %v, %v; want an error with %q", text, got, err, want)
		}
	}
	for text, doubtful := range map[string]bool{"6m": true, "24 m": true, "6min": false, "6m0s": false, "60m": false} {
		if _, err := plain.Age(text); (err != nil) != doubtful {
			t.Errorf("%q: %v", text, err)
		}
	}
}
