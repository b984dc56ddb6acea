package manual

import (
	"strings"
	"unicode"
)

// A term is a unit that the search compares. Pages and queries are divided into terms by the same rules.
type term struct {
	text string // in lower case
	kind termKind
}

type termKind int

const (
	wordTerm termKind = iota
	// A pairTerm is two neighbouring words without the space. So phrases rank higher, and airgap finds air gap.
	pairTerm
	// A nameTerm is an entire host, path, digest or metric.
	nameTerm
	// A partTerm is a part of a name, or of a word in camel case.
	partTerm
)

// weight is low for parts, so that the hosts and repositories in an example or a pasted error hardly count.
func (t term) weight() float64 {
	const partWeight = 0.25
	if t.kind == partTerm {
		return partWeight
	}
	return 1
}

// splitTerms returns the terms of a text.
func splitTerms(text string) (all []term) {
	previous := ""
	text = strings.ReplaceAll(withoutApostrophes(text), "=", " ") // a name and its value are separate terms
	for field := range strings.FieldsSeq(text) {
		field = strings.TrimFunc(field, isSeparator)
		words := strings.FieldsFunc(field, isSeparator)
		if strings.ContainsAny(field, "._:@") || strings.Count(field, "/") > 1 {
			all = appendParts(append(all, term{strings.ToLower(field), nameTerm}), words)
			previous = ""
			continue
		}
		for _, original := range words {
			word := strings.ToLower(original)
			if previous != "" && (!isStopWord(word) || isParticle(word)) {
				all = append(all, term{previous + word, pairTerm})
			}
			if !isStopWord(word) {
				all = appendParts(append(all, term{word, wordTerm}), camelCaseParts(original))
				previous = word
			}
		}
	}
	return all
}

// wordStems returns the stems of the ordinary words of a text.
func wordStems(text string) (stems []string) {
	for _, t := range splitTerms(text) {
		if t.kind == wordTerm {
			stems = append(stems, stem(t.text))
		}
	}
	return stems
}

func appendParts(all []term, parts []string) []term {
	for _, part := range parts {
		if part = strings.ToLower(part); !isStopWord(part) {
			all = append(all, term{part, partTerm})
		}
	}
	return all
}

// camelCaseParts returns the parts of a word such as NoQuorum, or nil for an ordinary word.
func camelCaseParts(word string) (parts []string) {
	start, afterLower := 0, false
	for i, r := range word {
		if afterLower && unicode.IsUpper(r) {
			parts = append(parts, word[start:i])
			start = i
		}
		afterLower = unicode.IsLower(r)
	}
	if start == 0 {
		return nil
	}
	return append(parts, word[start:])
}

func isSeparator(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) }

// isTypo reports whether two words differ by one wrong, missing or extra letter, or by two swapped letters.
func isTypo(a, b string) bool {
	for a != "" && b != "" && a[0] == b[0] {
		a, b = a[1:], b[1:]
	}
	if a == "" || b == "" {
		return len(a)+len(b) == 1
	}
	swapped := len(a) > 1 && len(b) > 1 && a[0] == b[1] && a[1] == b[0] && a[2:] == b[2:]
	return swapped || a[1:] == b[1:] || a[1:] == b || a == b[1:]
}
