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

// fittedRowsMax is the longest table that is fitted into a terminal. That takes some kilobytes for each row.
const fittedRowsMax = 5000

// ShowLongTable prints a table that may have a million rows. It reads the rows twice, and keeps only a short table in
// memory. All rows must have the same number of cells.
func ShowLongTable(c *cli.Context, rows iter.Seq[[]string]) error {
	length := 0
	widths := map[int]int{} // 0 for the last column
	for cells := range rows {
		length++
		for at, cell := range cells[:len(cells)-1] {
			widths[at] = max(widths[at], utf8.RuneCountInString(plain.Line(cell))+gap)
		}
	}

	if length <= fittedRowsMax {
		return Show(c, nil, func(w io.Writer) {
			for cells := range rows {
				escaped := make([]string, len(cells))
				for at, cell := range cells {
					escaped[at] = plain.Line(cell)
				}
				_, _ = fmt.Fprintln(w, strings.Join(escaped, "\t"))
			}
		})
	}

	out := bufio.NewWriter(screen.Raw(c.App.Writer)) // Flush returns the errors of all writes
	for cells := range rows {
		for at, cell := range cells {
			_, _ = fmt.Fprintf(out, "%-*s", widths[at], plain.Line(cell))
		}
		_ = out.WriteByte('\n')
	}
	return out.Flush()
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
