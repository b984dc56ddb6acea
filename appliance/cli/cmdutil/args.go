package cmdutil

import (
	"errors"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"skerry.dev/skerry/appliance/lazy"
	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/appliance/remote"
)

// MetaArgs is the key of the original command line, a []string, in the metadata of the app.
const MetaArgs = "args"

// WantArgs returns the arguments, one for each of names. It returns a usage error if their number differs, or if an
// argument is empty. Scripts pass an empty argument when a variable is not set.
func WantArgs(c *cli.Context, names ...string) ([]string, error) {
	if c.NArg() != len(names) {
		return nil, Usagef("%s needs %s, got %d arguments", c.Command.FullName(), strings.Join(names, " and "), c.NArg())
	}
	args := c.Args().Slice()
	if i := slices.Index(args, ""); i >= 0 {
		return nil, Usagef("%s needs %s, got an empty argument", c.Command.FullName(), names[i])
	}
	return args, nil
}

// EachArg calls do for each argument, and returns all errors. It continues after an error, as kubectl does.
func EachArg(c *cli.Context, do func(name string) error) error {
	args, err := WantArgs(c, slices.Repeat([]string{c.Command.ArgsUsage}, max(c.NArg(), 1))...)
	if err != nil {
		return err
	}
	errs := make([]error, len(args))
	for i, name := range args {
		errs[i] = do(name)
	}
	return errors.Join(errs...)
}

// OnCommandLine reports whether flag is on the command line. Unlike IsSet, it ignores environment variables.
func OnCommandLine(c *cli.Context, flag string) bool {
	args, _ := c.App.Metadata[MetaArgs].([]string)
	return HasFlag(args, flag)
}

// HasFlag reports whether args has the flag before any "--".
func HasFlag(args []string, flag string) bool {
	if i := slices.Index(args, "--"); i >= 0 {
		args = args[:i]
	}
	return slices.ContainsFunc(args, func(arg string) bool {
		name, _, _ := strings.Cut(strings.TrimLeft(arg, "-"), "=")
		return strings.HasPrefix(arg, "-") && name == flag
	})
}

// SizeFlag reads the size in a flag.
func SizeFlag(c *cli.Context, name string) (int64, error) {
	n, err := plain.Size(c.String(name))
	if err != nil {
		return 0, Usagef("--%s %w", name, err)
	}
	return n, nil
}

// AgeFlag reads a flag with [plain.Age].
func AgeFlag(c *cli.Context, name string) (time.Duration, error) {
	d, err := plain.Age(c.String(name))
	if err != nil {
		return 0, Usagef("--%s %w", name, err)
	}
	return d, nil
}

// HostPattern matches HOST or HOST:PORT, as in the name of an image. A match is safe as the name of a directory.
var HostPattern = lazy.Regexp(`^(\[[0-9A-Fa-f:.]+\]|[0-9A-Za-z][0-9A-Za-z._-]*)(:[0-9]{1,5})?$`)

// LooksLikeImage reports whether an argument is no file, and looks like an image with a tag or a digest.
func LooksLikeImage(arg string) bool {
	if _, err := os.Stat(arg); err == nil || strings.HasPrefix(arg, "/") || strings.HasPrefix(arg, ".") {
		return false
	}
	_, tag, d, err := remote.Cut(arg)
	return err == nil && (tag != "" || d != "")
}
