package cli

import (
	"fmt"
	"io"

	"github.com/urfave/cli/v2"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/cli/cmdutil"
	"skerry.dev/skerry/appliance/plain/human"
)

// pinCommands returns the subcommands of rollout that work with revisions.
func pinCommands() []*cli.Command {
	return []*cli.Command{
		{
			Name: "history", Usage: "list the last ten revisions of a rollout", ArgsUsage: "NAME",
			Flags: cmdutil.ConnectFlags(cmdutil.OutputFlag()), Action: rolloutHistory,
		},
		{
			Name: "promote", Usage: "pin a rollout to the current revision of another one", ArgsUsage: "FROM TO",
			Description: "The sites of TO get exactly the images of FROM. The windows of TO apply.",
			Flags:       cmdutil.ConnectFlags(cmdutil.OutputFlag()), Action: rolloutPromote,
		},
		{
			Name: "undo", Usage: "pin a rollout to its previous revision", ArgsUsage: "NAME",
			Flags: cmdutil.ConnectFlags(cmdutil.OutputFlag()), Action: pinAction(api.PinUndo),
		},
		{
			Name: "pin", Usage: "keep a rollout at one revision, whatever is pushed", ArgsUsage: "NAME [REVISION]",
			Description: "skerry rollout history lists the revisions. The default is the current one.",
			Flags:       cmdutil.ConnectFlags(cmdutil.OutputFlag()), Action: rolloutPin,
		},
		{
			Name: "unpin", Usage: "let a rollout follow pushes again", ArgsUsage: "NAME",
			Flags: cmdutil.ConnectFlags(cmdutil.OutputFlag()), Action: pinAction(api.PinClear),
		},
	}
}

func rolloutHistory(c *cli.Context) error {
	args, err := cmdutil.WantArgs(c, "NAME")
	if err != nil {
		return err
	}
	client, err := cmdutil.Connect(c)
	if err != nil {
		return err
	}
	all, err := client.RolloutHistory(c.Context, args[0])
	if err != nil {
		return err
	}
	return cmdutil.Show(c, all, func(w io.Writer) {
		cmdutil.Row(w, "REVISION", "AGE", "CHANGE")
		for _, r := range all {
			cmdutil.Row(w, human.Digest(r.Revision), since(r.Created), r.Summary())
		}
	})
}

func rolloutPromote(c *cli.Context) error {
	args, err := cmdutil.WantArgs(c, "FROM", "TO")
	if err != nil {
		return err
	}
	return changePin(c, api.RolloutPin{Action: api.PinPromote, From: args[0], Name: args[1]})
}

func rolloutPin(c *cli.Context) error {
	if c.NArg() < 2 {
		return pinAction(api.PinSet)(c)
	}
	args, err := cmdutil.WantArgs(c, "NAME", "REVISION")
	if err != nil {
		return err
	}
	return changePin(c, api.RolloutPin{Action: api.PinSet, Name: args[0], Revision: args[1]})
}

// pinAction returns a command whose only argument is the name of the rollout.
func pinAction(action string) cli.ActionFunc {
	return func(c *cli.Context) error {
		args, err := cmdutil.WantArgs(c, "NAME")
		if err != nil {
			return err
		}
		return changePin(c, api.RolloutPin{Action: action, Name: args[0]})
	}
}

func changePin(c *cli.Context, q api.RolloutPin) error {
	client, err := cmdutil.Connect(c)
	if err != nil {
		return err
	}
	p, err := client.PinRollout(c.Context, q)
	if err != nil {
		return err
	}
	err = cmdutil.Show(c, p, func(w io.Writer) {
		cmdutil.Row(w, p.String())
		if q.Action == api.PinUndo {
			cmdutil.Row(w, "To follow pushes again, run skerry rollout unpin "+p.Name)
		}
		if p.Paused {
			cmdutil.Row(w, "The rollout is paused, so its sites change nothing until skerry rollout resume "+p.Name)
		}
	})
	if err == nil && p.Waits != "" {
		return fmt.Errorf("the sites of %s keep their images: %s", p.Name, p.Waits)
	}
	return err
}
