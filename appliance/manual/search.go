package manual

import (
	"cmp"
	"math"
	"slices"
	"strings"
	"sync"
	"unicode"
	"unicode/utf8"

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

// Search returns the sections that contain all words of a query, the best first. It ignores case, and also finds parts
// of words.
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

// An indexed is a section that is prepared for searches.
type indexed struct {
	hit      Hit      // without excerpt and score
	passages []string // paragraphs, table rows and lines of code
	lower    string   // the title and the passages in lower case
}

// index is built by the first search.
var index = sync.OnceValues(buildIndex) //nolint:gochecknoglobals // the embedded pages never change

func buildIndex() (all []indexed, err error) {
	for _, name := range Names() {
		p, err := Open(name)
		if err != nil {
			return nil, err
		}
		for i, s := range p.Sections {
			entry := indexed{hit: Hit{Reference: name, Page: p.Title(), Title: s.Title}}
			if i > 0 {
				entry.hit.Reference = join(name, s.Anchor)
			}
			for _, block := range s.blocks {
				entry.passages = append(entry.passages, p.passages(block)...)
			}
			entry.lower = strings.ToLower(s.Title + "\n" + strings.Join(entry.passages, "\n"))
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
func (q query) matches(s indexed) (found bool) {
	for _, word := range q.words {
		if strings.Contains(s.lower, word) {
			found = true
		} else if !strings.Contains(strings.ToLower(s.hit.Page), word) {
			return false
		}
	}
	return found
}

// hit scores a section by its titles, its best passage and the number of its matching passages.
func (q query) hit(s indexed) Hit {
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
	case strings.HasPrefix(hit.Reference, "troubleshooting#") && strings.Contains(s.lower, q.phrase):
		hit.score += bestScore // the query may be a message, and this section has its remedy
	}
	return hit
}

// score rates a text. The start of a word counts more than its middle, and the exact phrase triples the result.
func (q query) score(text string) (score int) {
	text = strings.ToLower(text)
	for _, word := range q.words {
		if startsWord(text, word) {
			score += 3
		} else if strings.Contains(text, word) {
			score++
		}
	}
	if startsWord(text, q.phrase) {
		score *= 3
	}
	return score
}

// startsWord reports whether part occurs in text at the start of a word.
func startsWord(text, part string) bool {
	pieces := strings.Split(text, part)
	return slices.ContainsFunc(pieces[:len(pieces)-1], func(before string) bool {
		r, _ := utf8.DecodeLastRuneInString(before)
		return !unicode.IsLetter(r)
	})
}
