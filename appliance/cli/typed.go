package cli

import (
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"skerry.dev/skerry/appliance/lazy"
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
