package cli

import (
	"fmt"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"skerry.dev/skerry/appliance/cli/cmdutil"
	"skerry.dev/skerry/appliance/unix"
)

// connectedHelp is the help of a command with connection flags, which alone have a category. Their names follow it.
const connectedHelp = `NAME:
   {{template "helpNameTemplate" .}}

USAGE:
   {{template "usageTemplate" .}}{{if .Description}}

DESCRIPTION:
   {{template "descriptionTemplate" .}}{{end}}

OPTIONS:{{range .VisibleFlags}}{{if not .GetCategory}}
   {{wrap .String 6}}{{end}}{{end}}

CONNECTION (see skerry options):
   `

// shortenHelp puts the connection flags of a command into one line at the end of its help.
func shortenHelp(c *cli.Command) {
	var names []string
	for _, f := range c.Flags {
		if text, ok := f.(*cli.StringFlag); ok && isConnection(text) && !text.Hidden {
			text.Category = "connection"
			names = append(names, "--"+text.Name)
		}
	}
	c.CustomHelpTemplate = connectedHelp + strings.Join(names, ", ") + "\n"
}

// isConnection reports whether f selects the registry or the login. It checks the variable, because some commands use
// --ca or --password-file for another purpose.
func isConnection(f *cli.StringFlag) bool {
	variables := []string{"DATA", "SERVER", "CA", "USERNAME", "PASSWORD_FILE", "CONTEXT"}
	return len(f.EnvVars) > 0 && slices.Contains(variables, strings.TrimPrefix(f.EnvVars[0], "SKERRY_"))
}

func optionsCommand() *cli.Command {
	return &cli.Command{
		Name: "options", Usage: "describe the connection flags that most commands take", ArgsUsage: " ",
		Action: func(c *cli.Context) error {
			var b strings.Builder
			b.WriteString("Commands use the registry of the current context")
			if unix.IsLinux {
				b.WriteString(", or else the one on this machine")
			}
			b.WriteString(".\n\n")

			for _, f := range (&cli.Command{Flags: cmdutil.ConnectFlags()}).VisibleFlags() {
				name, usage, _ := strings.Cut(f.String(), "\t")
				fmt.Fprintf(&b, "   %s\n      %s\n", name, usage)
			}
			b.WriteString("\nIf a command has its own --ca or --password-file, use --server-ca or --login-password-file.\n")
			_, err := fmt.Fprint(c.App.Writer, b.String())
			return err
		},
	}
}
