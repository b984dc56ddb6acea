package cmdutil

import (
	"bufio"
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"iter"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/urfave/cli/v2"

	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/appliance/plain/screen"
)

// ShowLongTable prints a table that may have a million rows. It reads the rows several times, and keeps none in memory.
// All rows must have the same number of cells. The table looks as with [Show], but no column is hidden.
func ShowLongTable(c *cli.Context, rows iter.Seq[[]string]) error {
	return writeLongTable(screen.Raw(c.App.Writer), rows, tableWidth(c))
}

// writeLongTable fits a table into width columns as [tableRows.fit] does, unless width is 0.
func writeLongTable(w io.Writer, rows iter.Seq[[]string], width int) error {
	escape := plain.Line
	widths := columnWidths(rows, escape)
	isTooWide := func() bool { return width > 0 && lineWidth(widths, gap) > width }
	if isTooWide() && len(widths) > 2 {
		escape = func(cell string) string { return shortenDigests(plain.Line(cell)) }
		widths = columnWidths(rows, escape)
	}

	last := len(widths) - 1
	space, room := gap, 0 // room is for the last column, if that is wrapped
	if isTooWide() {
		space = gapNarrow
		room = width - (lineWidth(widths, space) - widths[last])
	}

	out := bufio.NewWriter(w) // Flush returns the errors of all writes
	for cells := range rows {
		for at, cell := range cells[:last] {
			_, _ = fmt.Fprintf(out, "%-*s", widths[at]+space, escape(cell))
		}

		text := escape(cells[last])
		if room >= textWidthMin {
			text = strings.Join(plain.Wrap(text, room), "\n"+strings.Repeat(" ", width-room))
		}
		_, _ = fmt.Fprintln(out, text)
	}
	return out.Flush()
}

func columnWidths(rows iter.Seq[[]string], escape func(string) string) (widths []int) {
	for cells := range rows {
		if widths == nil {
			widths = make([]int, len(cells))
		}
		for at, cell := range cells {
			widths[at] = max(widths[at], utf8.RuneCountInString(escape(cell)))
		}
	}
	return widths
}

// lineWidth returns the length of the longest line, with space between the columns.
func lineWidth(widths []int, space int) (total int) {
	for _, width := range widths {
		total += width + space
	}
	return total - space
}

// ShowLongData prints v as JSON or YAML, with items as the value of one of its fields. The field must be empty, and has
// the JSON key key. For JSON, ShowLongData keeps no item in memory.
func ShowLongData[T any](c *cli.Context, v any, key string, field *[]T, items iter.Seq[T]) error {
	if c.String("output") != "json" {
		*field = slices.Collect(items)
		return Show(c, v, nil)
	}

	text, err := json.MarshalIndent(withLists(v), "", "  ")
	if err != nil {
		return err
	}
	opening := fmt.Appendf(nil, "\n  %q: [", key)
	before, after, found := bytes.Cut(plain.JSON(text), opening)
	if !found {
		return fmt.Errorf("encode %T: it has no list %s", v, key)
	}

	out := bufio.NewWriter(screen.Raw(c.App.Writer)) // Flush returns the errors of all writes
	_, _ = fmt.Fprintf(out, "%s%s", before, opening)
	separator, closing := "", ""
	for item := range items {
		text, err := json.MarshalIndent(item, "    ", "  ")
		if err != nil {
			return err
		}
		_, _ = fmt.Fprintf(out, "%s\n    %s", separator, plain.JSON(text))
		separator, closing = ",", "\n  "
	}
	_, _ = fmt.Fprintf(out, "%s%s\n", closing, after)
	return out.Flush()
}
