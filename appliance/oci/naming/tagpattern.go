package naming

import (
	"fmt"
	"path"
	"strings"

	"skerry.dev/skerry/appliance/lazy"
)

// A TagPattern selects tags, in the same way for all commands, rules and pages (ADR 294). * matches any characters, ?
// one character, and a class such as [0-9] or [^v] one of some characters. A pattern must match the entire tag, so a
// word without wildcards names one tag. The rules for protected tags have no classes; see [CheckTagRule].
type TagPattern string

// patternPart matches the classes and the escaped characters of a [TagPattern].
var patternPart = lazy.Regexp(`\\.|\[(\\.|[^\]\\])*\]`)

// TagSearch returns the pattern for the text of a search box. Only there, a word without wildcards is any part of a
// tag. TagSearch returns the error of [TagPattern.Check] for a text with wildcards.
func TagSearch(text string) (TagPattern, error) {
	if p := TagPattern(text); p.HasWildcards() {
		return p, p.Check()
	}
	return TagPattern("*" + text + "*"), nil
}

// NameSearch is like [TagSearch] for other names, whose only wildcards are * and ?.
func NameSearch(text string) (pattern string) {
	if strings.ContainsAny(text, "*?") {
		return text
	}
	return "*" + text + "*"
}

// Matches reports whether the pattern selects a tag. A malformed pattern selects none.
func (p TagPattern) Matches(tag string) bool {
	matches, _ := path.Match(string(p), tag) // Check reports the error
	return matches
}

// patternElement matches one element of a [TagPattern]: a class, an escaped character, or any other character.
var patternElement = lazy.Regexp(`\\.|\[(\\.|[^\]\\])*\]|.`)

// Covers reports whether p certainly matches each tag that narrow matches. It compares the patterns element by element.
func (p TagPattern) Covers(narrow TagPattern) bool {
	elements := patternElement().FindAllString(string(narrow), -1)
	covered := make([]bool, len(elements)+1) // the prefixes of narrow that p covers so far, by their length
	covered[0] = true

	for _, wide := range patternElement().FindAllString(string(p), -1) {
		next := make([]bool, len(covered))
		next[0] = covered[0] && wide == "*"
		for n, element := range elements {
			if wide == "*" {
				next[n+1] = covered[n+1] || next[n]
			} else {
				next[n+1] = covered[n] && element != "*" && coversElement(wide, element)
			}
		}
		covered = next
	}
	return covered[len(elements)]
}

// coversElement compares two elements that each match one character.
func coversElement(wide, narrow string) bool {
	if wide == narrow || wide == "?" {
		return true
	}
	if !TagPattern(narrow).HasWildcards() {
		return TagPattern(wide).Matches(narrow)
	}
	return !strings.ContainsFunc(tagCharacters, func(c rune) bool {
		return TagPattern(narrow).Matches(string(c)) && !TagPattern(wide).Matches(string(c))
	})
}

// HasWildcards reports whether the pattern is more than the name of one tag.
func (p TagPattern) HasWildcards() bool { return strings.ContainsAny(string(p), `*?[\`) }

// Check returns an error if a user must not enter the pattern.
func (p TagPattern) Check() error {
	if err := p.CheckMatchable(); err != nil {
		return err
	}
	return p.CheckNegation()
}

// CheckMatchable returns an error if the pattern is malformed, or can match no tag.
func (p TagPattern) CheckMatchable() error {
	if err := checkLength(string(p)); err != nil {
		return err
	}

	simple := patternPart().ReplaceAllStringFunc(string(p), func(part string) string {
		for _, c := range tagCharacters {
			if TagPattern(part).Matches(string(c)) {
				return string(c)
			}
		}
		return part
	})
	return checkTags(string(p), simple)
}

// CheckNegation returns an error if a class is negated as in a shell, because it then selects the opposite.
func (p TagPattern) CheckNegation() error {
	if !strings.Contains(string(p), "[!") {
		return nil
	}
	return fmt.Errorf("%q selects the characters in the brackets; to exclude them, write %q",
		p, strings.ReplaceAll(string(p), "[!", "[^"))
}
