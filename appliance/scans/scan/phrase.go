package scan

import (
	"path"
	"regexp"
	"slices"
	"strings"
	"unicode"
)

// A Phrase is the text of a search for packages. People copy it from an advisory, a build file or a directory, so it
// can have several words, a version or the extension of a file. Versions are ignored, because others can be affected.
type Phrase struct {
	whole string
	words []word
}

// A word is a folded part of a name. If it ends in a number, as log4j2 does, that can also be the major version.
type word struct{ text, stem, major string }

// ParsePhrase interprets the text of a search.
func ParsePhrase(text string) Phrase {
	const stemMin = 3  // s3 is not version 3 of every name with an s
	const majorMax = 2 // digits; a longer number belongs to the name, as in curve25519
	text = withHyphens(text)
	p := Phrase{whole: Fold(text)}
	for _, name := range namesIn(strings.ToLower(text)) {
		w := word{text: Fold(name)}
		w.stem = strings.TrimRightFunc(w.text, unicode.IsDigit)
		if len(w.stem) < stemMin || len(w.text)-len(w.stem) > majorMax {
			w.stem = w.text
		}
		w.major = w.text[len(w.stem):]
		p.words = append(p.words, w)
	}
	return p
}

// namesIn returns the distinct names in a text, without versions, directories of jars and the syntax of package URLs.
func namesIn(text string) (names []string) {
	separators := `*?<>=~^!()"'`
	if url, is := strings.CutPrefix(text, "pkg:"); is {
		url, _, _ = strings.Cut(url, "?")
		text, separators = url[strings.IndexByte(url, '/')+1:], separators+"/"
		text = strings.ReplaceAll(text, "%40", "@")
	}
	version := regexp.MustCompile(`((^|[@:])v?\d+(\..*)?|[-_]v?\d+\.\d.*)$`)
	archive := regexp.MustCompile(`\.([jwe]ar|whl|gem|tgz)$`)
	separates := func(r rune) bool { return unicode.IsSpace(r) || strings.ContainsRune(separators, r) }
	for name := range strings.FieldsFuncSeq(text, separates) {
		if archive.MatchString(name) {
			name = archive.ReplaceAllString(path.Base(name), "")
		}
		if name = version.ReplaceAllString(name, ""); name != "" {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// Matches reports whether a name contains the phrase, or each of its words. An empty version is any version.
func (p Phrase) Matches(name, version string) bool {
	name = Fold(name)
	for _, w := range p.words {
		if !strings.Contains(name, w.stem) || !strings.Contains(name, w.text) && !hasMajor(version, w.major) {
			return strings.Contains(name, p.whole)
		}
	}
	return len(p.words) > 0 || strings.Contains(name, p.whole)
}

func hasMajor(version, major string) bool {
	first, _, _ := strings.Cut(strings.TrimPrefix(version, "v"), ".")
	return version == "" || first[strings.IndexByte(first, ':')+1:] == major // the colon ends an epoch
}

// CVEIn returns the only CVE in a text, such as a link or a headline, or "". A year with a number is also a CVE.
func CVEIn(text string) string {
	all := regexp.MustCompile(`(?i)(?:^|cve[-_ ]?)(\d{4})[-_ ](\d{4,})\b`).FindAllStringSubmatch(withHyphens(text), 2)
	if len(all) != 1 {
		return ""
	}
	return "CVE-" + all[0][1] + "-" + all[0][2]
}

// withHyphens replaces the dashes that web pages and mail programs put in place of hyphens.
func withHyphens(text string) string {
	return strings.Map(func(r rune) rune {
		if unicode.Is(unicode.Dash, r) {
			return '-'
		}
		return r
	}, text)
}
