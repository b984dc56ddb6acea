package cli

import (
	"io"
	"io/fs"
	"os"
	"syscall"

	"github.com/urfave/cli/v2"

	"skerry.dev/skerry/appliance/plain/screen"
)

// A terminal changes the bytes that pass through it, and reports no error. Users get one without noticing, from the
// flag -t of kubectl exec, podman exec and ssh. So each command that streams an archive must call one of these checks.

// notToTerminal returns a usage error if the name of an archive leads to a terminal. - means standard output.
func notToTerminal(c *cli.Context, name string) error {
	return notTerminal(c, name, screen.Raw(c.App.Writer), "redirect the output to a file")
}

// notFromTerminal is like notToTerminal, but - means standard input.
func notFromTerminal(c *cli.Context, name string) error {
	return notTerminal(c, name, os.Stdin, "redirect the input from a file")
}

func notTerminal(c *cli.Context, name string, standard io.Writer, remedy string) error {
	if name == "-" && isTerminal(standard) || name != "-" && namesTerminal(name) {
		return usagef("%s %s: this is a terminal, which would corrupt the archive; %s, and run kubectl exec, "+
			"podman exec or ssh without -t", c.Command.FullName(), name, remedy)
	}
	return nil
}

// namesTerminal reports whether a path leads to a terminal, as /dev/stdout may.
func namesTerminal(path string) bool {
	if info, err := os.Stat(path); err != nil || info.Mode()&fs.ModeCharDevice == 0 {
		return false
	}
	f, err := os.OpenFile(path, os.O_RDONLY|syscall.O_NOCTTY|syscall.O_NONBLOCK, 0)
	if err != nil {
		return false // the command reports the error when it opens the path
	}
	defer f.Close()
	return isTerminal(f)
}
