package cmdutil

import (
	"slices"
	"strings"

	"github.com/urfave/cli/v2"
)

// A GivenFlag is one occurrence of a flag with a value on the command line.
type GivenFlag struct {
	Name  string // never an alias
	Value string
	// Swallows means that the value is a word of its own, and is also a flag of the command. That happens if the
	// variable in --username $NAME --dry-run is empty.
	Swallows bool
}

// GivenFlags returns the flags with values, in their order on the command line.
func GivenFlags(c *cli.Context) (all []GivenFlag) {
	words := c.Lineage()[1].Args().Tail() // only the parent command still has the words
	words = words[:len(words)-c.NArg()]

	for ; len(words) > 0; words = words[1:] {
		flag := FlagIn(c.Command.Flags, words[0])
		if !TakesValue(flag) {
			continue
		}

		given := GivenFlag{Name: flag.Names()[0]}
		_, value, joined := strings.Cut(words[0], "=")
		if joined {
			given.Value = value
		} else { // the parser has rejected a flag without a value
			words = words[1:]
			given.Value, given.Swallows = words[0], FlagIn(c.Command.Flags, words[0]) != nil
		}
		all = append(all, given)
	}
	return all
}

// FlagValues returns all values of a flag. Unlike [cli.StringSliceFlag], it does not split them at commas.
func FlagValues(c *cli.Context, name string) (values []string) {
	for _, f := range GivenFlags(c) {
		if f.Name == name {
			values = append(values, f.Value)
		}
	}
	return values
}

// FlagIn returns the flag that a word such as -o or --output=json names, or nil.
func FlagIn(flags []cli.Flag, word string) cli.Flag {
	if !strings.HasPrefix(word, "-") {
		return nil
	}

	name, _, _ := strings.Cut(strings.TrimLeft(word, "-"), "=")
	at := slices.IndexFunc(flags, func(f cli.Flag) bool { return slices.Contains(f.Names(), name) })
	if at < 0 {
		return nil
	}
	return flags[at]
}

// TakesValue reports whether a flag, which may be nil, has a value.
func TakesValue(flag cli.Flag) bool {
	documented, is := flag.(cli.DocGenerationFlag)
	return is && documented.TakesValue()
}
