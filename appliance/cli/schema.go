package cli

import (
	"encoding/json"

	"github.com/urfave/cli/v2"

	"skerry.dev/skerry/appliance/cli/cmdutil"
	"skerry.dev/skerry/kube/resource"
)

// withSchema lets the command explain print the schema of object files, too.
func withSchema(command *cli.Command) *cli.Command {
	explain := command.Action
	command.Flags = append(command.Flags,
		&cli.BoolFlag{Name: "schema", Usage: "print the JSON Schema of object files, for an editor"})
	command.Action = func(c *cli.Context) error {
		if !c.Bool("schema") {
			return explain(c)
		}
		if c.NArg() > 0 {
			return cmdutil.Usagef("--schema prints one schema for all kinds; remove %q", c.Args().First())
		}
		enc := json.NewEncoder(c.App.Writer)
		enc.SetIndent("", "  ")
		return enc.Encode(resource.FileSchema())
	}
	return command
}
