package manual

import (
	"fmt"
	"path"
	"slices"
	"strings"
	"unicode"

	"github.com/yuin/goldmark/v2/ast"
	"github.com/yuin/goldmark/v2/extension"
	"github.com/yuin/goldmark/v2/parser"
)

// A Page is a parsed page, or a part of one. It is not safe for concurrent use.
type Page struct {
	Name     string
	Sections []Section // the first one has the title of the page

	source  []byte
	example string // the content, if the page is an example file
}

// A Section is a heading with the text up to the next heading.
type Section struct {
	Title  string `json:"title"`
	Anchor string `json:"anchor"`
	Level  int    `json:"level"` // 1 for the title of the page

	blocks []ast.Node
}

// Open parses a page, or returns [ErrNotFound]. The name may end with .md, as in a link.
func Open(name string) (*Page, error) {
	name = strings.TrimSuffix(name, ".md")
	source, err := read(name)
	if err != nil {
		return nil, err
	}
	if !strings.HasPrefix(name, examplesDir) {
		return parse(name, source), nil
	}
	p := parse(name, fmt.Appendf(nil, "# %s\n\n````\n%s````\n", path.Base(name), source))
	p.example = string(source)
	return p, nil
}

// parse divides Markdown into sections. It ignores text before the first heading.
func parse(name string, source []byte) *Page {
	p := &Page{Name: name, source: source}
	document := parser.New(parser.WithExtensions(extension.NewTableParser())).Parse(source)
	for block := range document.Children() {
		if heading, is := block.(*ast.Heading); is {
			title := p.plainText(heading)
			p.Sections = append(p.Sections, Section{Title: title, Anchor: p.newAnchor(title), Level: heading.Level})
		} else if last := len(p.Sections) - 1; last >= 0 {
			p.Sections[last].blocks = append(p.Sections[last].blocks, block)
		}
	}
	return p
}

// newAnchor returns the anchor for the next heading. It follows GitHub's rule, so that links work in both places.
func (p *Page) newAnchor(title string) string {
	base := strings.Map(func(r rune) rune {
		switch {
		case r == ' ', r == '-':
			return '-'
		case r == '_', unicode.IsLetter(r), unicode.IsDigit(r):
			return unicode.ToLower(r)
		}
		return -1
	}, title)
	anchor := base
	for n := 1; slices.Contains(p.Anchors(), anchor); n++ {
		anchor = fmt.Sprintf("%s-%d", base, n)
	}
	return anchor
}

// Title returns the first heading.
func (p *Page) Title() string { return p.Sections[0].Title }

// Anchors returns the anchors of all sections.
func (p *Page) Anchors() (anchors []string) {
	for _, s := range p.Sections {
		anchors = append(anchors, s.Anchor)
	}
	return anchors
}

// Part returns a section with its subsections, or [ErrNotFound]. For the anchor "", it returns the entire page.
func (p *Page) Part(anchor string) (*Page, error) {
	if anchor == "" {
		return p, nil
	}
	start := slices.Index(p.Anchors(), anchor)
	if start < 0 {
		return nil, fmt.Errorf("section %q %w", join(p.Name, anchor), ErrNotFound)
	}
	end := start + 1
	for end < len(p.Sections) && p.Sections[end].Level > p.Sections[start].Level {
		end++
	}
	part := *p
	part.Sections = p.Sections[start:end]
	return &part, nil
}

// plainText returns the text of a node without any markup.
func (p *Page) plainText(n ast.Node) string {
	switch n := n.(type) {
	case *ast.Text:
		if n.SoftLineBreak() || n.HardLineBreak() {
			return n.Value.Value(p.source) + " "
		}
		return n.Value.Value(p.source)
	case *ast.CodeSpan:
		return strings.ReplaceAll(n.Value.Value(p.source), "\n", " ")
	case *ast.CodeBlock:
		return n.Value.Str(p.source)
	case *ast.AutoLink:
		return n.Label.Value(p.source)
	}
	return strings.Join(mapChildren(n, p.plainText), "")
}

// tableCells returns the text of each cell of a table. All rows are as long as the header.
func tableCells(table ast.Node, text func(ast.Node) string) (header []string, rows [][]string) {
	cells := func(row ast.Node) []string { return mapChildren(row, text) }
	if body := table.FirstChild().NextSibling(); body != nil {
		rows = mapChildren(body, cells)
	}
	return cells(table.FirstChild()), rows
}

func mapChildren[T any](n ast.Node, f func(ast.Node) T) (all []T) {
	for child := range n.Children() {
		all = append(all, f(child))
	}
	return all
}
