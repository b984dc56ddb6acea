package manual

import (
	"cmp"
	"math"
	"slices"
	"strings"
	"sync"

	"github.com/yuin/goldmark/v2/ast"
	tables "github.com/yuin/goldmark/v2/extension/ast"
)

// A Hit is a section that matches a search.
type Hit struct {
	Reference string `json:"reference"`
	Page      string `json:"page"`    // the title of the page
	Title     string `json:"title"`   // the title of the section
	Excerpt   string `json:"excerpt"` // the best matching text

	score int
}

// Search returns the sections that contain all words of a query, the best first. It ignores case, and the start of a
// word is enough.
func Search(text string) ([]Hit, error) {
	sections, err := index()
	if err != nil {
		return nil, err
	}
	q := parseQuery(text)
	var hits []Hit
	for _, s := range sections {
		if q.matches(s) {
			hits = append(hits, q.hit(s))
		}
	}
	slices.SortStableFunc(hits, func(a, b Hit) int { return cmp.Compare(b.score, a.score) })
	return hits, nil
}

// An indexedSection is a section that is prepared for searches.
type indexedSection struct {
	hit      Hit      // without excerpt and score
	passages []string // paragraphs, table rows and lines of code
	text     string   // the title and the passages
}

// index is built by the first search.
var index = sync.OnceValues(buildIndex) //nolint:gochecknoglobals // the embedded pages never change

func buildIndex() (all []indexedSection, err error) {
	for _, name := range Names() {
		p, err := Open(name)
		if err != nil {
			return nil, err
		}
		for i, s := range p.Sections {
			entry := indexedSection{hit: Hit{Reference: name, Page: p.Title(), Title: s.Title}}
			if i > 0 {
				entry.hit.Reference = join(name, s.Anchor)
			}
			for _, block := range s.blocks {
				entry.passages = append(entry.passages, p.passages(block)...)
			}
			entry.text = s.Title + "\n" + strings.Join(entry.passages, "\n")
			all = append(all, entry)
		}
	}
	return all, nil
}

func (p *Page) passages(n ast.Node) []string {
	switch n.(type) {
	case *ast.Paragraph, *ast.CodeBlock:
		return strings.Split(p.plainText(n), "\n")
	case *tables.TableHeader, *tables.TableRow:
		return []string{joinNonEmpty(mapChildren(n, p.plainText), " · ")}
	}
	return slices.Concat(mapChildren(n, p.passages)...)
}

// A query is a parsed search text, in lower case.
type query struct {
	phrase string
	words  []string // without duplicates
}

func parseQuery(text string) (q query) {
	const punctuation = "\"'`“”‘’.,:;?!()…"
	fields := strings.Fields(strings.ToLower(text))
	q.phrase = strings.Trim(strings.Join(fields, " "), punctuation)
	for _, field := range fields {
		if word := strings.Trim(field, punctuation); word != "" {
			q.words = append(q.words, word)
		}
	}
	slices.Sort(q.words)
	q.words = slices.Compact(q.words)
	return q
}

// matches reports whether a section has all words. The title of its page may supply all but one of them.
func (q query) matches(s indexedSection) (found bool) {
	for _, word := range q.words {
		if has(s.text, word) {
			found = true
		} else if !has(s.hit.Page, word) {
			return false
		}
	}
	return found
}

// hit scores a section by its titles, its best passage and the number of its matching passages.
func (q query) hit(s indexedSection) Hit {
	const titleWeight, passageWeight, matchingMax = 3, 2, 5
	best, bestScore, matching := "", -1, 0
	for _, passage := range s.passages {
		score := q.score(passage)
		if score > bestScore {
			best, bestScore = passage, score
		}
		if score > 0 {
			matching++
		}
	}
	hit := s.hit
	hit.Excerpt = q.excerpt(best)
	hit.score = titleWeight*q.score(hit.Title) + q.score(hit.Page) + passageWeight*bestScore + min(matching, matchingMax)
	switch {
	case hit.Reference == q.phrase: // the name of a page
		hit.score = math.MaxInt
	case strings.HasPrefix(hit.Reference, "troubleshooting#") && has(s.text, q.phrase):
		hit.score += bestScore // the query may be a message, and this section has its remedy
	}
	return hit
}

// score counts the words that a text has. The exact phrase triples the result.
func (q query) score(text string) (score int) {
	const perWord = 3
	for _, word := range q.words {
		if has(text, word) {
			score += perWord
		}
	}
	if score > 0 && has(text, q.phrase) {
		score *= 3
	}
	return score
}

// has reports whether part occurs in text at the start of a word.
func has(text, part string) bool {
	for i := range len(text) {
		if matchesAt(text, i, part) {
			return true
		}
	}
	return false
}

// matchesAt reports whether a word starts at text[i], and begins with part. Words may be in camel case. So
// quorum finds NoQuorum, but rate does not find separate.
func matchesAt(text string, i int, part string) bool {
	if i > 0 && continuesWord(text[i-1], text[i]) {
		return false
	}
	return len(part) <= len(text)-i && strings.EqualFold(text[i:i+len(part)], part)
}

func continuesWord(before, c byte) bool {
	if isUpper(c) {
		return isUpper(before)
	}
	return isLower(c) && (isLower(before) || isUpper(before))
}

func isLower(c byte) bool { return 'a' <= c && c <= 'z' }

func isUpper(c byte) bool { return 'A' <= c && c <= 'Z' }
