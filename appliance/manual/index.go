package manual

import (
	_ "embed"
	"math"
	"slices"
	"strings"
	"sync"

	"github.com/yuin/goldmark/v2/ast"
	tables "github.com/yuin/goldmark/v2/extension/ast"
)

//go:embed synonyms.txt
var synonymTable string

// loadIndex builds the index for the first search.
var loadIndex = sync.OnceValues(buildIndex) //nolint:gochecknoglobals // the embedded pages never change

// An index has the places of all terms. It does not change after it is built.
type index struct {
	sections []indexedSection
	postings map[string][]posting // by stem, in the order of the sections
	words    map[string]bool      // all words and synonyms, as they are written
	subjects map[string]bool      // the terms in the titles of pages
	synonyms map[string][]string  // from a stem to other stems
	length   int                  // the sum of the sections' lengths
}

type indexedSection struct {
	hit       Hit      // without excerpt and score
	heading   []string // the stems of its words
	passages  []string // paragraphs, table rows and lines of code
	length    int      // of the passages, in bytes
	position  int      // on the page; 0 for the introduction
	generated bool
}

// A posting is an occurrence of a term.
type posting struct {
	section int
	passage int // an index of the section's passages, inHeading or inParents
	weight  float64
}

const (
	inHeading = -1
	inParents = -2 // in the name or the title of the page, or in a heading above the section

	cellSeparator = " · "
)

func buildIndex() (*index, error) {
	x := &index{
		postings: map[string][]posting{}, synonyms: map[string][]string{},
		words: map[string]bool{}, subjects: map[string]bool{},
	}
	for _, name := range Names() {
		if name == changelogPage { // it also describes what is no longer true
			continue
		}
		p, err := Open(name)
		if err != nil {
			return nil, err
		}
		x.addPage(p)
	}
	for _, line := range tableLines(synonymTable) {
		x.addSynonyms(strings.Split(strings.ReplaceAll(line, " ", ""), ","))
	}
	return x, nil
}

func (x *index) addPage(p *Page) {
	for _, t := range splitTerms(p.Title()) {
		x.subjects[t.text] = true
	}
	parents := []string{p.Name}
	for i, s := range p.Sections {
		entry := indexedSection{
			hit: Hit{Reference: p.Name, Page: p.Title(), Title: s.Title}, position: i, generated: isGenerated(p.Name),
		}
		if i > 0 {
			entry.hit.Reference = join(p.Name, s.Anchor)
		}
		parents = parents[:min(s.Level, len(parents))]
		for _, parent := range parents {
			x.addText(parent, inParents)
		}
		parents = append(parents, s.Title)
		x.addText(s.Title, inHeading)
		entry.heading = wordStems(s.Title)
		for _, block := range s.blocks {
			entry.passages = append(entry.passages, p.passages(block)...)
		}
		for n, passage := range entry.passages {
			x.addText(passage, n)
			entry.length += len(passage)
		}
		x.length += entry.length
		x.sections = append(x.sections, entry)
	}
}

func (p *Page) passages(n ast.Node) []string {
	switch n.(type) {
	case *ast.Paragraph, *ast.CodeBlock:
		return strings.Split(p.plainText(n), "\n")
	case *tables.TableHeader, *tables.TableRow:
		return []string{joinNonEmpty(mapChildren(n, p.plainText), cellSeparator)}
	}
	return slices.Concat(mapChildren(n, p.passages)...)
}

// addText records a text of the section that is appended next.
func (x *index) addText(text string, passage int) {
	for _, t := range splitTerms(text) {
		key := stem(t.text)
		x.postings[key] = append(x.postings[key], posting{len(x.sections), passage, t.weight()})
		if t.kind == wordTerm || t.kind == nameTerm {
			x.words[t.text] = true
		}
	}
}

func (x *index) addSynonyms(words []string) {
	for _, word := range words {
		x.words[word] = true
		for _, other := range words {
			x.synonyms[stem(word)] = append(x.synonyms[stem(word)], stem(other))
		}
	}
}

// rarity returns the inverse document frequency of a stem, as in BM25.
func (x *index) rarity(key string) float64 {
	sections, last := 0.0, -1
	for _, p := range x.postings[key] {
		if p.section != last {
			sections += p.weight
			last = p.section
		}
	}
	return math.Log(float64(len(x.sections)+1) / (max(sections, 1) + 0.5))
}
