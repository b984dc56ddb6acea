package cmdutil_test

import (
	"flag"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/urfave/cli/v2"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/cli/cmdutil"
	"skerry.dev/skerry/appliance/plain/screen"
)

// awkward has characters of several bytes, and characters that must be escaped.
const awkward = "größer\t\x1b[0m\u009b\u202e\xff<"

// printed returns what show prints with a format of --output.
func printed(t *testing.T, format string, show func(*cli.Context) error) string {
	t.Helper()
	var out strings.Builder
	flags := flag.NewFlagSet("", flag.ContinueOnError)
	flags.String("output", format, "")
	if err := show(cli.NewContext(&cli.App{Writer: screen.New(&out)}, flags, nil)); err != nil {
		t.Fatal(err)
	}
	return out.String()
}

func TestALongTableLooksLikeAnyTable(t *testing.T) {
	for _, length := range []int{0, 3, 6000} {
		var rows [][]string
		for n := range length {
			rows = append(rows, []string{fmt.Sprint("app:", n), strings.Repeat(awkward, n%3), awkward})
		}

		got := printed(t, "table", func(c *cli.Context) error { return cmdutil.ShowLongTable(c, slices.Values(rows)) })
		want := printed(t, "table", func(c *cli.Context) error {
			return cmdutil.Show(c, nil, func(w io.Writer) {
				for _, cells := range rows {
					cmdutil.Row(w, cells[0], cells[1], cells[2])
				}
			})
		})
		if got != want {
			t.Errorf("%d rows look like\n%.500s\nwant\n%.500s", length, got, want)
		}
	}
}

func TestLongDataLooksLikeAnyData(t *testing.T) {
	for _, format := range []string{"json", "yaml"} {
		for _, length := range []int{0, 1, 200} {
			tags := slices.Repeat([]api.RetainedTag{{Tag: "a", Reason: strings.ToValidUTF8(awkward, "")}}, length)
			report := api.RetentionReport{Deleted: 1, Warning: "\u202e\n  \"images\": ["}

			got := printed(t, format, func(c *cli.Context) error {
				type list = cmdutil.LongList[api.RetainedTag]
				return cmdutil.ShowLongData(c, &report,
					list{Key: "images", Field: &report.Images, Items: slices.Values(tags)},
					list{Key: "untagged", Field: &report.Untagged, Items: slices.Values(tags[:length/2])})
			})
			report.Images, report.Untagged = tags, tags[:length/2]
			if want := printed(t, format, func(c *cli.Context) error { return cmdutil.Show(c, report, nil) }); got != want {
				t.Errorf("%d items look like\n%.500s\nwant\n%.500s", length, got, want)
			}
		}
	}
}
