package cmdutil

import (
	"bufio"
	"fmt"
	"io"
	"io/fs"
	"os"
	"strings"
	"syscall"

	"github.com/urfave/cli/v2"
	"golang.org/x/term"

	"skerry.dev/skerry/appliance/plain/screen"
)

// A terminal changes the bytes that pass through it, and reports no error. Users get one without noticing, from the
// flag -t of kubectl exec, podman exec and ssh. So each command that streams an archive must call one of these checks.

// RejectTerminalOutput returns a usage error if the name of an archive leads to a terminal. - means standard output.
func RejectTerminalOutput(c *cli.Context, name string) error {
	return notTerminal(c, name, screen.Raw(c.App.Writer), "redirect the output to a file")
}

// RejectTerminalInput is like RejectTerminalOutput, but - means standard input.
func RejectTerminalInput(c *cli.Context, name string) error {
	return notTerminal(c, name, os.Stdin, "redirect the input from a file")
}

func notTerminal(c *cli.Context, name string, standard io.Writer, remedy string) error {
	if name == "-" && IsTerminal(standard) || name != "-" && namesTerminal(name) {
		return Usagef("%s %s: this is a terminal, which would corrupt the archive; %s, and run kubectl exec, "+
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
	return IsTerminal(f)
}

// IsTerminal reports whether w is a terminal.
func IsTerminal(w io.Writer) bool {
	f, is := w.(interface{ Fd() uintptr })
	return is && term.IsTerminal(int(f.Fd()))
}

// Ask asks a yes-or-no question at the terminal. asked is false if standard input is not a terminal.
func Ask(c *cli.Context, question string) (yes, asked bool, err error) {
	in, ok := c.App.Reader.(*os.File)
	if !ok || !term.IsTerminal(int(in.Fd())) {
		return false, false, nil
	}
	_, _ = fmt.Fprint(c.App.ErrWriter, question+" [y/N] ")
	line, err := bufio.NewReader(in).ReadString('\n')
	if err != nil {
		return false, true, fmt.Errorf("read response: %w", err)
	}
	answer := strings.ToLower(strings.TrimSpace(line))
	return answer == "y" || answer == "yes", true, nil
}
