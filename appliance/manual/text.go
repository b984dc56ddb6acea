package manual

import (
	"fmt"
	"slices"
	"strings"
	"text/tabwriter"
	"unicode/utf8"

	"github.com/yuin/goldmark/v2/ast"
	tables "github.com/yuin/goldmark/v2/extension/ast"

	"skerry.dev/skerry/appliance/plain"
)

const (
	// glue stands for a space at which a line must not break, so that a command can be copied.
	glue = "\x00"
	// gluedMax is the length of the longest code span that is kept on one line.
	gluedMax = 40
	margin   = "    "
)

// Text renders the page for a terminal with width columns. Code blocks are not wrapped. An example file is returned
// unchanged.
func (p *Page) Text(width int) string {
	if p.example != "" {
		return p.example
	}
	var parts []string
	for _, s := range p.Sections {
		parts = append(parts, strings.Repeat("#", s.Level)+" "+s.Title)
		for _, block := range s.blocks {
			parts = append(parts, p.blockText(block, width))
		}
	}
	return strings.ReplaceAll(joinNonEmpty(parts, "\n\n"), glue, " ") + "\n"
}

func (p *Page) blockText(n ast.Node, width int) string {
	switch n := n.(type) {
	case *ast.Paragraph:
		return wrap(p.inlineText(n), width)
	case *ast.CodeBlock:
		return indent(margin, strings.TrimRight(p.plainText(n), "\n"))
	case *ast.List:
		return p.listText(n, width)
	case *tables.Table:
		return p.tableText(n, width)
	}
	return joinNonEmpty(mapChildren(n, func(child ast.Node) string { return p.blockText(child, width) }), "\n\n")
}

func (p *Page) listText(list *ast.List, width int) string {
	var items []string
	for item := range list.Children() {
		marker := "- "
		if list.IsOrdered() {
			marker = fmt.Sprintf("%d. ", list.Start+len(items))
		}
		items = append(items, indent(marker, p.blockText(item, width-len(marker))))
	}
	if list.IsTight {
		return strings.Join(items, "\n")
	}
	return strings.Join(items, "\n\n")
}

// tableText aligns the columns of a table. If they do not fit, each row becomes a paragraph.
func (p *Page) tableText(table *tables.Table, width int) string {
	header, rows := tableCells(table, p.inlineText)
	lines := align(header, rows)
	if !slices.ContainsFunc(lines, func(line string) bool { return utf8.RuneCountInString(line) > width }) {
		return strings.Join(lines, "\n")
	}
	var paragraphs []string
	for _, row := range rows {
		paragraphs = append(paragraphs, rowText(header, row, width))
	}
	return strings.Join(paragraphs, "\n\n")
}

// align returns the lines of a table, with a rule below the header.
func align(header []string, rows [][]string) (lines []string) {
	var rule []string
	for _, cell := range header {
		rule = append(rule, strings.Repeat("-", utf8.RuneCountInString(cell)))
	}
	var b strings.Builder
	w := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	for _, row := range append([][]string{header, rule}, rows...) {
		_, _ = fmt.Fprintln(w, strings.Join(row, "\t")) // writing to memory cannot fail
	}
	_ = w.Flush()
	for line := range strings.Lines(b.String()) {
		lines = append(lines, strings.TrimRight(line, " \n"))
	}
	return lines
}

// rowText puts each cell of a row on its own lines, after the header of its column.
func rowText(header, row []string, width int) string {
	var fields []string
	for i, cell := range row {
		if cell == "" {
			continue
		}
		field := wrap(joinNonEmpty([]string{header[i], cell}, ": "), width-len(margin))
		fields = append(fields, strings.ReplaceAll(field, "\n", "\n"+margin))
	}
	return strings.Join(fields, "\n  ")
}

// inlineText is like [Page.plainText], but it marks code and shows the targets of links.
func (p *Page) inlineText(n ast.Node) string {
	content := strings.Join(mapChildren(n, p.inlineText), "")
	switch n := n.(type) {
	case *ast.Text, *ast.AutoLink:
		return p.plainText(n)
	case *ast.CodeSpan:
		code := p.plainText(n)
		if len(code) <= gluedMax {
			code = strings.ReplaceAll(code, " ", glue)
		}
		return "`" + code + "`"
	case *ast.Image:
		return "[Image: " + content + "]"
	case *ast.Link:
		return content + " (" + targetText(resolve(p.Name, n.Destination.Value(p.source))) + ")"
	}
	return content
}

func targetText(to linkTarget) string {
	switch {
	case to.url != "":
		return to.url
	case to.file != "":
		return to.file + inSource
	}
	return strings.ReplaceAll("skerry manual "+to.reference, " ", glue)
}

func wrap(text string, width int) string { return strings.Join(plain.Wrap(text, width), "\n") }

// indent puts prefix before the first line, and as many spaces before the other lines.
func indent(prefix, text string) string {
	var b strings.Builder
	for line := range strings.Lines(text) {
		if line != "\n" {
			b.WriteString(prefix)
		}
		b.WriteString(line)
		prefix = strings.Repeat(" ", len(prefix))
	}
	return b.String()
}

func joinNonEmpty(parts []string, separator string) string {
	return strings.Join(slices.DeleteFunc(parts, func(part string) bool { return part == "" }), separator)
}
