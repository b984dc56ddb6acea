package cli

import (
	"io"

	"github.com/urfave/cli/v2"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/cli/cmdutil"
)

func mvCommand() *cli.Command {
	return &cli.Command{
		Name:      "mv",
		Usage:     "rename a repository",
		ArgsUsage: "OLD NEW",
		Description: "Moves all images with their ages, tag histories, pulls and signatures. Only administrators can\n" +
			"do this, and the old name stops working immediately:\n" +
			"   skerry mv red/app blue/app\n\n" +
			"Roles and rules do not move. The command lists those that apply to only one of the names. It\n" +
			"rejects protected tags, images in use, caches, and the repositories of OpenShift projects.",
		Flags:        cmdutil.ConnectFlags(cmdutil.OutputFlag(), dryRunFlag()),
		BashComplete: completeImages(repositoriesOnly),
		Action: func(c *cli.Context) error {
			args, err := cmdutil.WantArgs(c, "OLD", "NEW")
			if err != nil {
				return err
			}
			client, err := cmdutil.Connect(c)
			if err != nil {
				return err
			}
			q := api.MoveRequest{Source: args[0], Target: args[1], DryRun: c.Bool("dry-run")}
			moved, err := client.MoveRepository(c.Context, q)
			if err != nil {
				return err
			}
			return cmdutil.Show(c, moved, func(w io.Writer) { movedRows(w, moved) })
		},
	}
}

func movedRows(w io.Writer, m api.MovedRepository) {
	verb := "Moved "
	if m.DryRun {
		verb = "Would move "
	}
	cmdutil.Row(w, verb+string(m.Source)+" to "+string(m.Target)+", with "+cmdutil.Count(m.Tags, "tag")+".")
	for _, user := range m.OldName {
		cmdutil.Row(w, "Only for the old name", user)
	}
	for _, user := range m.NewName {
		cmdutil.Row(w, "Only for the new name", user)
	}
}
