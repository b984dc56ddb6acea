package manual

import (
	"slices"
	"strings"
)

const (
	// queryMax limits the work for a search, in bytes. The end is kept, because an error ends with its cause.
	queryMax = 2000

	// An unknown word needs these lengths to be completed or corrected.
	prefixMin, misspeltMin = 3, 5

	// These weights are relative to a word that the user has typed.
	pairWeight    = 0.25
	synonymWeight = 0.7
	guessWeight   = 0.7 // a completed or corrected word
	repeatWeight  = 0.4 // a synonym of an earlier word
	wrapperWeight = 0.4 // what a client prints before the cause of an error
)

// A query is a parsed search text.
type query struct {
	terms   []queryTerm
	names   []string // the entire text and its identifiers, in lower case
	isError bool     // the text looks like a pasted error
}

// A queryTerm is a term of a query, with all stems that match it.
type queryTerm struct {
	term
	importance float64
	stems      map[string]float64 // the value of a match; empty if the manual has nothing similar
}

func (x *index) parseQuery(text string) query {
	text = strings.TrimSpace(text[max(0, len(text)-queryMax):])
	q := query{names: exactNames(text), isError: strings.Contains(text, ": ")}
	// Errors have the form "action: action: cause". The actions are the same for many causes.
	const causeWords = 2
	seen, words := map[term]bool{}, 0
	for _, clause := range slices.Backward(strings.Split(text, ": ")) {
		weight := 1.0
		if words >= causeWords {
			weight = wrapperWeight
		}
		for _, t := range splitTerms(clause) {
			if seen[t] {
				continue
			}
			seen[t] = true
			stems := x.matchingStems(t)
			q.terms = append(q.terms, queryTerm{t, weight * x.importance(t) * q.repeatFactor(t), stems})
			if t.kind == wordTerm && len(stems) > 0 {
				words++
			}
		}
	}
	return q
}

// repeatFactor is low for a synonym of an earlier word, as in "add new", because both match the same text.
func (q query) repeatFactor(t term) float64 {
	if t.kind == wordTerm && q.hasWord(stem(t.text)) {
		return repeatWeight
	}
	return 1
}

// hasWord reports whether a word of the query matches a stem.
func (q query) hasWord(key string) bool {
	return slices.ContainsFunc(q.terms, func(t queryTerm) bool { return t.kind == wordTerm && t.stems[key] > 0 })
}

// exactNames returns the parts of a text that may name a page, a setting, a field, a metric or a problem.
func exactNames(text string) []string {
	names := []string{strings.ToLower(strings.TrimFunc(text, isSeparator))}
	for field := range strings.FieldsSeq(text) {
		field = strings.TrimFunc(field, isSeparator)
		if strings.ContainsAny(field, "-_.") || camelCaseParts(field) != nil {
			names = append(names, strings.ToLower(field))
		}
	}
	return names
}

func (x *index) importance(t term) float64 {
	if t.kind == pairTerm && !x.words[t.text] { // back up counts as much as backup
		return pairWeight
	}
	return t.weight()
}

// matchingStems returns the stems of a term and of its synonyms. An unknown word matches similar words.
func (x *index) matchingStems(t term) map[string]float64 {
	stems := map[string]float64{}
	add := func(key string, weight float64) {
		rarity := x.rarity(key)
		if len(x.postings[key]) > 0 {
			stems[key] = max(stems[key], weight*rarity)
		}
		for _, other := range x.synonyms[key] { // a rare synonym must not outweigh the word itself
			stems[other] = max(stems[other], weight*synonymWeight*min(rarity, x.rarity(other)))
		}
	}
	add(stem(t.text), 1)
	if len(stems) > 0 || t.kind == pairTerm || t.kind == partTerm {
		return stems
	}
	for word := range x.words {
		if resembles(t.text, word) {
			add(stem(word), guessWeight)
		}
	}
	return stems
}

// resembles reports whether a typed word is the start of a known word, or a misspelling of it.
func resembles(typed, known string) bool {
	if len(typed) < prefixMin || typed[0] != known[0] || typed[0] <= '9' { // numbers must be exact
		return false
	}
	return strings.HasPrefix(known, typed) || len(typed) >= misspeltMin && isTypo(typed, known)
}

// isOffTopic reports whether the manual knows so few words of the query that all matches would be accidental.
func (x *index) isOffTopic(q query) bool {
	const enough = 3
	known, unknown := 0, 0
	for _, t := range q.terms {
		switch {
		case x.subjects[t.text]:
			return false
		case len(t.stems) > 0:
			known++
		case t.kind == wordTerm && len(t.text) >= prefixMin:
			unknown++
		}
	}
	return known < min(unknown, enough)
}
