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

// A LongList has the items for a field of the argument of [ShowLongData].
type LongList[T any] struct {
	Key   string // of the field in JSON
	Field *[]T   // must be empty
	Items iter.Seq[T]
}

// ShowLongData prints v as JSON or YAML, with the items of lists, which must be in the order of their fields. For JSON,
// ShowLongData keeps no item in memory.
func ShowLongData[T any](c *cli.Context, v any, lists ...LongList[T]) error {
	if c.String("output") != "json" {
		for _, list := range lists {
			*list.Field = slices.Collect(list.Items)
		}
		return Show(c, v, nil)
	}

	text, err := json.MarshalIndent(withLists(v), "", "  ")
	if err != nil {
		return err
	}
	rest := plain.JSON(text)

	out := bufio.NewWriter(screen.Raw(c.App.Writer)) // Flush returns the errors of all writes
	for _, list := range lists {
		opening := fmt.Appendf(nil, "\n  %q: [", list.Key)
		before, after, found := bytes.Cut(rest, opening)
		if !found {
			return fmt.Errorf("encode %T: it has no list %s", v, list.Key)
		}
		_, _ = fmt.Fprintf(out, "%s%s", before, opening)
		if err := writeItems(out, list.Items); err != nil {
			return err
		}
		rest = after
	}
	_, _ = fmt.Fprintf(out, "%s\n", rest)
	return out.Flush()
}

// writeItems writes what stands between the brackets of an indented list.
func writeItems[T any](out *bufio.Writer, items iter.Seq[T]) error {
	separator, closing := "", ""
	for item := range items {
		text, err := json.MarshalIndent(item, "    ", "  ")
		if err != nil {
			return err
		}
		_, _ = fmt.Fprintf(out, "%s\n    %s", separator, plain.JSON(text))
		separator, closing = ",", "\n  "
	}
	_, _ = out.WriteString(closing)
	return nil
}
