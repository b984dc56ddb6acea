package manual

import "strings"

// stem reduces the forms of a word to one key: rotate, rotated and rotations become rotat. The word is in lower case.
func stem(word string) string {
	if !strings.HasSuffix(word, "ss") && !strings.HasSuffix(word, "us") {
		word = cutEnding(word, 3, "s")
	}
	word = cutEnding(word, 3, "ing", "ed")
	word = cutEnding(word, 5, "ment", "ion", "ally", "ly", "al")
	word = cutEnding(word, 3, "ie", "e", "y", "i")
	word = cutEnding(word, 5, "abilit", "abl", "at")
	word = cutEnding(word, 5, "ic")
	if start, is := strings.CutSuffix(word, "iz"); is { // authorize and authorise
		return start + "is"
	}
	if n := len(word); n > 3 && word[n-1] == word[n-2] && word[n-1] >= 'a' { // tagged
		return word[:n-1]
	}
	return word
}

// cutEnding removes the first of the endings that leaves at least restMin letters.
func cutEnding(word string, restMin int, endings ...string) string {
	for _, ending := range endings {
		if rest, is := strings.CutSuffix(word, ending); is && len(rest) >= restMin {
			return rest
		}
	}
	return word
}

// withoutApostrophes writes negations as the manual does, and joins other words such as let's.
func withoutApostrophes(text string) string {
	for _, r := range [][2]string{{"’", "'"}, {"can't", "cannot"}, {"won't", "not"}, {"n't", " not"}, {"'", ""}} {
		text = strings.ReplaceAll(text, r[0], r[1])
	}
	return text
}

// isStopWord reports whether a word says nothing about the subject.
func isStopWord(word string) bool {
	switch word {
	case "a", "an", "the", "this", "that", "these", "those", "there", "some", "any", "all",
		"i", "me", "my", "we", "our", "you", "your", "he", "his", "she", "her", "it", "its", "they", "them", "their",
		"am", "is", "are", "was", "were", "be", "been", "do", "does", "did", "has", "have", "had",
		"can", "could", "may", "must", "should", "will", "would", "want", "please", "possible", "very", "just",
		"how", "what", "when", "where", "which", "why", "and", "or", "but", "if", "so", "then", "because",
		"about", "as", "at", "by", "for", "from", "into", "of", "to", "via", "with":
		return true
	}
	return isParticle(word)
}

// isParticle reports whether a stop word can be the second half of a verb, as in log in.
func isParticle(word string) bool { return word == "in" || word == "on" || word == "up" }
