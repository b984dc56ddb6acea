package cli

import (
	_ "embed"
	"fmt"
	"io"
	"strings"

	"github.com/urfave/cli/v2"

	"skerry.dev/skerry/appliance/cli/cmdutil"
)

//go:embed completion.bash
var bashCompletion string

//go:embed completion.zsh
var zshCompletion string

//go:embed completion.fish
var fishCompletion string

func completionCommand() *cli.Command {
	return &cli.Command{
		Name:      "completion",
		Usage:     "print a completion script for the shell",
		ArgsUsage: "bash | zsh | fish",
		Description: "To use it in the current shell:\n" +
			"   source <(skerry completion bash)",
		BashComplete: completeWords("bash", "zsh", "fish"),
		Action: func(c *cli.Context) error {
			args, err := cmdutil.WantArgs(c, "SHELL")
			if err != nil {
				return err
			}
			script := ""
			switch args[0] {
			case "bash":
				script = bashCompletion
			case "zsh":
				script = zshCompletion
			case "fish":
				if script, err = c.App.ToFishCompletion(); err != nil {
					return err
				}
				names := strings.Join(commandsWithCompletion(newApp(io.Discard, io.Discard).Commands), " ")
				script += strings.ReplaceAll(fishCompletion, "COMMANDS", names)
			default:
				return cmdutil.Usagef("shell %q: expected bash, zsh or fish", args[0])
			}
			_, err = fmt.Fprint(c.App.Writer, script)
			return err
		},
	}
}

// commandsWithCompletion returns the names of the commands that have a completion function. For these commands, the
// fish script must call the program.
func commandsWithCompletion(commands []*cli.Command) (names []string) {
	for _, c := range commands {
		if c.BashComplete != nil {
			names = append(names, c.Names()...)
		}
		names = append(names, commandsWithCompletion(c.Subcommands)...)
	}
	return names
}
