package cli

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"skerry.dev/skerry/appliance/lazy"
	"skerry.dev/skerry/appliance/plain"
)

var leadingZeros = lazy.Regexp(`(^|=)0+(\d+)$`)

// decimal removes the leading zeros from the value of a flag for a number, because package flag reads 010 as 8. word is
// the argument with the value: the flag itself, or the argument after it.
func decimal(flags []cli.Flag, flag, word string) string {
	name, _, _ := strings.Cut(strings.TrimLeft(flag, "-"), "=")
	for _, f := range flags {
		if _, number := f.(*cli.IntFlag); number && slices.Contains(f.Names(), name) {
			return leadingZeros().ReplaceAllString(word, "$1$2")
		}
	}
	return word
}

// sizeFlag reads the size in a flag.
func sizeFlag(c *cli.Context, name string) (int64, error) {
	n, err := plain.Size(c.String(name))
	if err != nil {
		return 0, usagef("--%s %w", name, err)
	}
	return n, nil
}

// ageFlag reads the duration in a flag. It warns about minutes that may be meant as months.
func ageFlag(c *cli.Context, name string) (time.Duration, error) {
	d, err := plain.Duration(c.String(name))
	if err != nil {
		return 0, usagef("--%s %w", name, err)
	}
	if doubt := plain.CheckMonths(c.String(name)); doubt != nil {
		_, _ = fmt.Fprintf(c.App.ErrWriter, "warning: --%s %v\n", name, doubt)
	}
	return d, nil
}
