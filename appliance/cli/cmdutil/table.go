package cmdutil

import (
	"io"
	"regexp"
	"slices"
	"strings"
	"text/tabwriter"
	"unicode/utf8"

	"golang.org/x/term"

	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/appliance/plain/screen"
)

const (
	// gap is the space between two columns, and gapNarrow is that space if the table is too wide.
	gap, gapNarrow = 3, 2
	// textWidthMin is the least width to which the text of the last column is wrapped.
	textWidthMin = 16
)

// TerminalWidth returns the number of columns of w, or 0 if w is no terminal.
func TerminalWidth(w io.Writer) int {
	f, is := screen.Raw(w).(interface{ Fd() uintptr })
	if !is {
		return 0
	}
	columns, _, _ := term.GetSize(int(f.Fd())) // 0 after an error
	return max(columns, 0)
}

// LayOut aligns the cells of text, which tabs separate. If width is above 0, it fits each table into so many columns.
// Otherwise it shortens nothing, because scripts may read the output.
func LayOut(text string, width int) string {
	if width == 0 {
		return align(text, gap)
	}
	var out strings.Builder
	var t grid
	for line := range strings.Lines(text) {
		if strings.Contains(line, "\t") {
			t = append(t, strings.Split(strings.TrimSuffix(line, "\n"), "\t"))
			continue
		}
		out.WriteString(t.fit(width) + line)
		t = nil
	}
	return out.String() + t.fit(width)
}

func align(text string, space int) string {
	var b strings.Builder
	w := tabwriter.NewWriter(&b, 0, 4, space, ' ', 0)
	_, _ = io.WriteString(w, text) // a Builder does not fail
	_ = w.Flush()
	return b.String()
}

// A grid is the rows of one table. The rows may differ in length.
type grid [][]string

func (g grid) format(space int) string {
	var b strings.Builder
	for _, cells := range g {
		b.WriteString(strings.Join(cells, "\t") + "\n")
	}
	return align(b.String(), space)
}

// width returns the length of the longest line.
func (g grid) width(space int) (widest int) {
	for line := range strings.Lines(g.format(space)) {
		widest = max(widest, utf8.RuneCountInString(strings.TrimRight(line, " \n")))
	}
	return widest
}

// fit formats the table, and gives up as little as is needed for the width: first the ends of digests, then space
// between the columns, then columns of little use. It never cuts a name, so a table can stay too wide.
func (g grid) fit(width int) string {
	if g.width(gap) > width {
		g.shortenDigests()
	}
	if g.width(gap) <= width {
		return g.format(gap)
	}
	if head := strings.Join(g[0], ""); head != strings.ToUpper(head) { // a list of facts has no heading
		return g.format(gapNarrow)
	}
	var hidden []string
	for _, name := range []string{
		"BEHIND", "VERSION", "FORECAST", "SPEED", "RATE", "NEW ON DISK", "PROGRESSING", "SINCE", "BY", "LAST PULL", "CLOCK",
		"DELETED", "ZONE",
	} {
		if i := slices.Index(g[0], name); i > 0 && g.wrapped(width).width(gapNarrow) > width {
			g.remove(i)
			hidden = append(hidden, name)
		}
	}
	text := g.wrapped(width).format(gapNarrow)
	if len(hidden) > 0 {
		text += "(-o wide also shows " + strings.Join(hidden, ", ") + ")\n"
	}
	return text
}

// shortenDigests leaves 12 characters of each digest, which commands accept. A row of only a label and a digest stays,
// because the user has asked for that digest.
func (g grid) shortenDigests() {
	long := regexp.MustCompile(`\bsha256:([0-9a-f]{12})[0-9a-f]{52}\b`)
	for _, cells := range g {
		for i := 0; i < len(cells) && len(cells) > 2; i++ {
			cells[i] = long.ReplaceAllString(cells[i], "$1")
		}
	}
}

func (g grid) remove(column int) {
	for i, cells := range g {
		if column < len(cells) {
			g[i] = slices.Delete(cells, column, column+1)
		}
	}
}

// wrapped returns the table with the sentences of its last column on several lines, if there is room for that.
func (g grid) wrapped(width int) (all grid) {
	last := len(g[0]) - 1
	room := width - utf8.RuneCountInString(strings.SplitN(g.format(gapNarrow), "\n", 2)[0]) + len(g[0][last])
	if room < textWidthMin {
		return g
	}
	for _, cells := range g {
		if len(cells) != last+1 {
			all = append(all, cells)
			continue
		}
		before := cells[:last:last]
		for _, line := range plain.Wrap(cells[last], room) {
			all = append(all, append(before, line))
			before = make([]string, last)
		}
	}
	return all
}
