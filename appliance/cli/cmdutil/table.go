package cmdutil

import (
	"io"
	"slices"
	"strings"
	"text/tabwriter"
	"unicode/utf8"

	"golang.org/x/term"

	"skerry.dev/skerry/appliance/lazy"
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
	var t tableRows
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

// A tableRows is the rows of one table. The rows may differ in length.
type tableRows [][]string

func (r tableRows) format(space int) string {
	var b strings.Builder
	for _, cells := range r {
		b.WriteString(strings.Join(cells, "\t") + "\n")
	}
	return align(b.String(), space)
}

// width returns the length of the longest line.
func (r tableRows) width(space int) (widest int) {
	for line := range strings.Lines(r.format(space)) {
		widest = max(widest, utf8.RuneCountInString(strings.TrimRight(line, " \n")))
	}
	return widest
}

// fit formats the table, and gives up as little as is needed for the width: first the ends of digests, then space
// between the columns, then columns of little use. It never cuts a name, so a table can stay too wide.
func (r tableRows) fit(width int) string {
	if r.width(gap) > width {
		r.shortenDigests()
	}
	if r.width(gap) <= width {
		return r.format(gap)
	}
	if head := strings.Join(r[0], ""); head != strings.ToUpper(head) { // a list of facts has no heading
		return r.format(gapNarrow)
	}
	var hidden []string
	for _, name := range []string{
		"BEHIND", "VERSION", "FORECAST", "SPEED", "RATE", "NEW ON DISK", "PROGRESSING", "SINCE", "BY", "LAST PULL", "CLOCK",
		"DELETED", "ZONE",
	} {
		if i := slices.Index(r[0], name); i > 0 && r.wrapped(width).width(gapNarrow) > width {
			r.remove(i)
			hidden = append(hidden, name)
		}
	}
	text := r.wrapped(width).format(gapNarrow)
	if len(hidden) > 0 {
		text += "(-o wide also shows " + strings.Join(hidden, ", ") + ")\n"
	}
	return text
}

// shortenDigests leaves 12 characters of each digest, which commands accept. A row of only a label and a digest stays,
// because the user has asked for that digest.
func (r tableRows) shortenDigests() {
	for _, cells := range r {
		for i := 0; i < len(cells) && len(cells) > 2; i++ {
			cells[i] = shortenDigests(cells[i])
		}
	}
}

var longDigest = lazy.Regexp(`\bsha256:([0-9a-f]{12})[0-9a-f]{52}\b`)

func shortenDigests(cell string) string {
	if !strings.Contains(cell, "sha256:") { // much faster than the expression
		return cell
	}
	return longDigest().ReplaceAllString(cell, "$1")
}

func (r tableRows) remove(column int) {
	for i, cells := range r {
		if column < len(cells) {
			r[i] = slices.Delete(cells, column, column+1)
		}
	}
}

// wrapped returns the table with the sentences of its last column on several lines, if there is room for that.
func (r tableRows) wrapped(width int) (all tableRows) {
	last := len(r[0]) - 1
	room := width - utf8.RuneCountInString(strings.SplitN(r.format(gapNarrow), "\n", 2)[0]) + len(r[0][last])
	if room < textWidthMin {
		return r
	}
	for _, cells := range r {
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
