package cmdutil

import (
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/dustin/go-humanize/english"
	"github.com/schollz/progressbar/v3"
	"github.com/urfave/cli/v2"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/appliance/plain/screen"
	"skerry.dev/skerry/kube/resource"
)

// OutputFlag returns the flag --output. It accepts the formats that [Show] knows, and more. The flag refuses another
// format before the command runs, so that the command changes nothing.
func OutputFlag(more ...string) cli.Flag {
	formats := slices.Concat([]string{"table", "wide"}, more, []string{"json", "yaml"})
	want := english.WordSeries(formats, "or")
	return &cli.StringFlag{
		Name: "output", Aliases: []string{"o"}, Value: "table", Usage: "print the result in `FORMAT`: " + want,
		Action: func(_ *cli.Context, format string) error {
			if !slices.Contains(formats, format) {
				return Usagef("output format %q: expected %s", format, want)
			}
			return nil
		},
	}
}

// Untruncated reports whether the user asks for a table in which nothing is shortened.
func Untruncated(c *cli.Context) bool { return c.String("output") == "wide" || c.Bool("no-trunc") }

// WantsData reports whether the output is for a program.
func WantsData(c *cli.Context) bool {
	return c.String("output") == "json" || c.String("output") == "yaml"
}

// Show prints v in the format that --output selects. For table and wide, it calls table, which must separate the
// columns with tabs.
func Show(c *cli.Context, v any, table func(w io.Writer)) error {
	out, v := c.App.Writer, withLists(v)
	switch c.String("output") {
	case "json":
		enc := json.NewEncoder(out)
		enc.SetIndent("", "  ")
		return enc.Encode(v)
	case "yaml":
		b, err := json.Marshal(v)
		if err != nil {
			return err
		}
		y, err := resource.YAML(b)
		if err != nil {
			return err
		}
		_, err = out.Write(y)
		return err
	}
	var cells strings.Builder
	table(&cells)
	_, err := io.WriteString(out, LayOut(cells.String(), tableWidth(c)))
	return err
}

// tableWidth returns the number of columns into which tables are fitted, or 0 if nothing is shortened.
func tableWidth(c *cli.Context) int {
	if Untruncated(c) {
		return 0
	}
	return TerminalWidth(c.App.Writer)
}

// ShowText prints v as JSON or YAML if --output asks for it. Otherwise it prints text, without the layout of a table.
func ShowText(c *cli.Context, v any, text string) error {
	if WantsData(c) {
		return Show(c, v, nil)
	}
	_, err := io.WriteString(c.App.Writer, text)
	return err
}

// ShowDone prints the result v of a change, or its line of success.
func ShowDone(c *cli.Context, v any, format string, args ...any) error {
	return ShowText(c, v, plain.Line(fmt.Sprintf(format, args...))+"\n")
}

// Row writes a row of a table. It escapes control characters, so that each cell stays in its row and column.
func Row(w io.Writer, cells ...any) {
	for i, cell := range cells {
		if i > 0 {
			_, _ = fmt.Fprint(w, "\t")
		}
		_, _ = fmt.Fprint(w, plain.Line(fmt.Sprint(cell)))
	}
	_, _ = fmt.Fprintln(w)
}

// Count returns a number with its noun, for example 1 blob or 2 blobs.
func Count[T int | int64](n T, noun string) string { return english.Plural(int(n), noun, "") }

// NewBar returns a progress bar for bytes. The bar is invisible unless w is a terminal.
func NewBar(w io.Writer, what string, total int64) *progressbar.ProgressBar {
	w = screen.Raw(w) // a bar needs control characters
	return progressbar.NewOptions64(total,
		progressbar.OptionSetWriter(w),
		progressbar.OptionSetVisibility(IsTerminal(w)),
		progressbar.OptionSetDescription(what),
		progressbar.OptionShowBytes(true),
		progressbar.OptionUseIECUnits(true),
		progressbar.OptionClearOnFinish(),
		progressbar.OptionSetWidth(30),
		progressbar.OptionThrottle(100*time.Millisecond),
	)
}

// Measured formats a value. It returns "unknown" if known is false.
func Measured(known bool, value any) string {
	if !known {
		return api.Unmeasured
	}
	return fmt.Sprint(value)
}

// ReportLeftOut lists on standard error the requested images that were left out. It returns ErrFound if there are any.
func ReportLeftOut(c *cli.Context, all []string) error {
	for _, why := range all {
		_, _ = fmt.Fprintf(c.App.ErrWriter, "Left out: %s\n", plain.Line(why))
	}
	if len(all) > 0 {
		return ErrFound
	}
	return nil
}

// PrintNotes prints messages that do not change the exit code on standard error.
func PrintNotes(c *cli.Context, notes []string) {
	for _, note := range notes {
		_, _ = fmt.Fprintf(c.App.ErrWriter, "Note: %s\n", note)
	}
}

// PrintWarnings prints each warning as one line on standard error.
func PrintWarnings(c *cli.Context, warnings []string) {
	for _, warning := range warnings {
		_, _ = fmt.Fprintln(c.App.ErrWriter, "Warning:", plain.Line(warning))
	}
}
