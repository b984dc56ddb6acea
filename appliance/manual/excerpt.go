package manual

import (
	"regexp"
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
func (h Hit) Fragments(search string) ([]Fragment, error) {
	var words []string
	for _, word := range slices.Backward(parseQuery(search).words) { // so a word comes before its prefixes
		words = append(words, regexp.QuoteMeta(word))
	}
	pattern, err := regexp.Compile("(?i)" + strings.Join(words, "|"))
	if err != nil {
		return nil, err
	}
	var all []Fragment
	end := 0
	for _, at := range pattern.FindAllStringIndex(h.Excerpt, -1) {
		all = append(all, Fragment{h.Excerpt[end:at[0]], false}, Fragment{h.Excerpt[at[0]:at[1]], true})
		end = at[1]
	}
	return append(all, Fragment{Text: h.Excerpt[end:]}), nil
}
