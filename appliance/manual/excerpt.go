package manual

import (
	"slices"
	"strings"
)

// excerpt shortens a passage to the words around its first match.
func (q query) excerpt(passage string) string {
	const wordsMax, wordsBefore = 30, 8
	words := strings.Fields(passage)
	first := slices.IndexFunc(words, func(word string) bool { return q.score(word) > 0 })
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

// A Fragment is a part of an excerpt.
type Fragment struct {
	Text  string
	Match bool
}

// Fragments divides the excerpt at the words of the search text, so that they can be highlighted.
func (h Hit) Fragments(search string) (all []Fragment) {
	words, end := parseQuery(search).words, 0
	for i := range len(h.Excerpt) {
		for _, word := range slices.Backward(words) { // so a word comes before its prefixes
			if i >= end && matchesAt(h.Excerpt, i, word) {
				all = append(all, Fragment{h.Excerpt[end:i], false}, Fragment{h.Excerpt[i : i+len(word)], true})
				end = i + len(word)
			}
		}
	}
	return append(all, Fragment{Text: h.Excerpt[end:]})
}
