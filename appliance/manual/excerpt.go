package manual

import (
	"slices"
	"strings"
)

// excerpt shortens a passage to the words around its first match.
func (q query) excerpt(passage string) string {
	const wordsMax, wordsBefore = 30, 8
	words := strings.Fields(passage)
	first := slices.IndexFunc(words, q.matches)
	start := max(0, min(first-wordsBefore, len(words)-wordsMax))
	end := min(len(words), start+wordsMax)
	text := strings.Join(words[start:end], " ")
	if start > 0 {
		text = "… " + text
	}
	if end < len(words) {
		text += " …"
	}
	return text
}

// matches reports whether a text has a term of the query.
func (q query) matches(text string) bool {
	return slices.ContainsFunc(splitTerms(text), func(t term) bool {
		key := stem(t.text)
		return slices.ContainsFunc(q.terms, func(wanted queryTerm) bool { return wanted.stems[key] > 0 })
	})
}

// A Fragment is a part of an excerpt.
type Fragment struct {
	Text  string
	Match bool
}

// Fragments divides the excerpt at the matching words, so that they can be highlighted.
func (h Hit) Fragments() (all []Fragment) {
	rest := h.Excerpt
	for word := range strings.FieldsFuncSeq(h.Excerpt, isSeparator) {
		before, after, _ := strings.Cut(rest, word)
		all = append(all, Fragment{Text: before}, Fragment{word, h.query.matches(word)})
		rest = after
	}
	return append(all, Fragment{Text: rest})
}
