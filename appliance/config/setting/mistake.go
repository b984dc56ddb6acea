package setting

import (
	"strings"
	"unicode"
)

// A Source is the kind of input that a value comes from. Higher sources take precedence.
type Source int

// The sources.
const (
	Default Source = iota
	File
	Variable
	Flag
)

// An Origin is the source of a value, and its position there.
type Origin struct {
	Source Source
	Where  string // "default", "skerry.yaml:7:1", "SKERRY_GRACE", "--grace"
}

// A Mistake is one error in a configuration.
type Mistake struct {
	Origin
	Key  string // "" if the mistake concerns the whole file
	Text string
}

// Error returns the position of the mistake, followed by its text.
func (m Mistake) Error() string {
	if m.Source == Default && m.Key != "" {
		return m.Key + ": " + m.Text
	}
	words := strings.IndexFunc(m.Text, unicode.IsLetter) == 0 // false if Text begins with the value: --grace "x": want …
	if m.Source == File || m.Key == "" || words {
		return m.Where + ": " + m.Text
	}
	return m.Where + " " + m.Text
}

// Mistakes lists all errors in a configuration. It is never empty.
type Mistakes []Mistake

// Error returns one line for each mistake.
func (m Mistakes) Error() string {
	lines := make([]string, len(m))
	for i, one := range m {
		lines[i] = one.Error()
	}
	return strings.Join(lines, "\n")
}

// About reports whether any mistake concerns the key.
func (m Mistakes) About(key string) bool {
	for _, one := range m {
		if one.Key == key {
			return true
		}
	}
	return false
}

// All reports whether all mistakes come from the source s.
func (m Mistakes) All(s Source) bool {
	for _, one := range m {
		if one.Source != s {
			return false
		}
	}
	return true
}

// nearest returns the name that is most similar to s, or "" if no name is close. A name is close if its edit distance
// is at most 2, or at most a third of the length of s.
func nearest(s string, names []string) string {
	best, at := "", max(2, len(s)/3)+1
	for _, name := range names {
		if len(s) > 3*len(name) { // keeps the comparison cheap for a very long s
			continue
		}
		if d := distance(bare(s), bare(name)); d < at {
			best, at = name, d
		}
	}
	return best
}

// bare returns a name in lower case, without hyphens and underscores.
func bare(s string) string { return strings.ToLower(strings.NewReplacer("-", "", "_", "").Replace(s)) }

// distance returns the edit distance of a and b. An edit replaces, deletes or inserts a letter, or swaps two
// neighbours.
func distance(a, b string) int {
	before := []int(nil)
	last := make([]int, len(b)+1)
	next := make([]int, len(b)+1)
	for j := range last {
		last[j] = j
	}
	for i := range len(a) {
		next[0] = i + 1
		for j := range len(b) {
			change := last[j]
			if a[i] != b[j] {
				change++
			}
			next[j+1] = min(change, last[j+1]+1, next[j]+1)
			if i > 0 && j > 0 && a[i] == b[j-1] && a[i-1] == b[j] {
				next[j+1] = min(next[j+1], before[j-1]+1)
			}
		}
		before = last
		last = next
		next = make([]int, len(b)+1)
	}
	return last[len(b)]
}
