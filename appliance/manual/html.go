package manual

import (
	"cmp"
	"fmt"
	"html/template"
	"io"
	"strings"

	"github.com/yuin/goldmark/v2/ast"
	"github.com/yuin/goldmark/v2/extension"
	tables "github.com/yuin/goldmark/v2/extension/ast"
	"github.com/yuin/goldmark/v2/renderer"
	"github.com/yuin/goldmark/v2/renderer/html"
)

// HTML renders a section of the page, without its heading. Links lead to root, followed by a reference. Images keep
// their relative paths. Raw HTML is left out, and the result has no inline styles.
func (p *Page) HTML(s Section, root string) (template.HTML, error) {
	r := html.New(
		html.WithExtensions(extension.NewTableHTMLRenderer()),
		html.WithNodeRendererDecorators(map[ast.NodeKind]html.NodeRendererDecorator{
			ast.KindLink:         replace(func(n *ast.Link) (string, string) { return p.linkTags(n, root) }),
			ast.KindCodeBlock:    scrollable(func(ast.Node) string { return "sk-listing" }),
			tables.KindTable:     scrollable(p.tableClass),
			tables.KindTableCell: replace(p.cellTags),
		}),
	)
	var b strings.Builder
	for _, block := range s.blocks {
		if err := r.Render(&b, p.source, block); err != nil {
			return "", fmt.Errorf("render %s: %w", join(p.Name, s.Anchor), err)
		}
	}
	return template.HTML(b.String()), nil
}

// linkTags returns the markup around the text of a link. A file that is not embedded gets its path instead of a link.
func (p *Page) linkTags(link *ast.Link, root string) (before, after string) {
	to := resolve(p.Name, link.Destination.Value(p.source))
	switch {
	case to.file != "":
		return "", " (<code>" + template.HTMLEscapeString(to.file) + "</code>" + inSource + ")"
	case html.IsDangerousURL(to.url):
		return "", ""
	}
	return `<a href="` + template.HTMLEscapeString(cmp.Or(to.url, root+to.reference)) + `">`, "</a>"
}

// tableClass returns the CSS classes of a table. If the longest words of its columns do not fit side by side, its cells
// are stacked even on wide screens.
func (p *Page) tableClass(table ast.Node) string {
	const widthMax = 90 // in characters
	header, rows := tableCells(table, p.plainText)
	width := 0
	for column := range header {
		longest := 0
		for _, row := range rows {
			for word := range strings.FieldsSeq(strings.ReplaceAll(row[column], "-", "- ")) {
				longest = max(longest, len(word))
			}
		}
		width += longest
	}
	if width > widthMax {
		return "sk-table sk-stacked"
	}
	return "sk-table"
}

// cellTags returns the markup around the text of a table cell. Narrow screens show data-label instead of the header.
func (p *Page) cellTags(cell *tables.TableCell) (before, after string) {
	class := ""
	if cell.Alignment == tables.AlignRight {
		class = ` class="sk-right"`
	}
	row := cell.Parent()
	switch {
	case !cell.HasChildren():
		return "<td>", "</td>"
	case row.Kind() == tables.KindTableHeader:
		return `<th scope="col"` + class + ">", "</th>"
	}
	table := row.Parent().Parent()
	header := table.FirstChild().FirstChild()
	for left := cell.PreviousSibling(); left != nil; left = left.PreviousSibling() {
		header = header.NextSibling()
	}
	return `<td data-label="` + template.HTMLEscapeString(p.plainText(header)) + `"` + class + ">", "</td>"
}

// replace renders the children of a node between other tags than goldmark's.
func replace[N ast.Node](tags func(N) (before, after string)) html.NodeRendererDecorator {
	render := func(w io.Writer, _ []byte, n ast.Node, entering bool, _ renderer.Context) (ast.WalkStatus, error) {
		node, is := n.(N)
		if !is {
			return ast.WalkStop, fmt.Errorf("unexpected node %s", n.Kind())
		}
		tag, after := tags(node)
		if !entering {
			tag = after
		}
		_, err := io.WriteString(w, tag)
		return ast.WalkContinue, err
	}
	return func(html.NodeRenderer) html.NodeRenderer { return html.NodeRendererFunc(render) }
}

// scrollable puts a node into a box that can be scrolled with the keyboard.
func scrollable(class func(ast.Node) string) html.NodeRendererDecorator {
	return func(next html.NodeRenderer) html.NodeRenderer {
		render := func(w io.Writer, source []byte, n ast.Node, entering bool, c renderer.Context) (ast.WalkStatus, error) {
			if entering {
				_, _ = fmt.Fprintf(w, `<div class=%q tabindex="0">`, class(n)) // writing to memory cannot fail
			}
			status, err := next.Render(w, source, n, entering, c)
			if !entering {
				_, _ = io.WriteString(w, "</div>\n")
			}
			return status, err
		}
		return html.NodeRendererFunc(render)
	}
}
