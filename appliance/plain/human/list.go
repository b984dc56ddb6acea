package human

import (
	"fmt"
	"strings"

	"github.com/dustin/go-humanize"
)

// Count formats a number with its noun: 1 tag, 1,284 repositories.
func Count[N int | int64](n N, one, several string) string {
	if n == 1 {
		return "1 " + one
	}
	return humanize.Comma(int64(n)) + " " + several
}

// More returns the end of a list that omits n items.
func More(n int) string { return fmt.Sprintf("and %d more", n) }

// First returns the first n items, and then [More] as a further item if it omits any. It does not change items.
func First(items []string, n int) []string {
	if len(items) <= n {
		return items
	}
	return append(items[:n:n], More(len(items)-n))
}

// List joins the first n names and counts the others, as in "a, b and 3 more".
func List[S ~string](names []S, n int) string {
	var shown []string
	for _, name := range names[:min(len(names), n)] {
		shown = append(shown, string(name))
	}

	text := strings.Join(shown, ", ")
	if len(names) > n {
		text += " " + More(len(names)-n)
	}
	return text
}
