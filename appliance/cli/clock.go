package cli

import (
	"io"

	"github.com/urfave/cli/v2"

	"skerry.dev/skerry/appliance/cli/cmdutil"
)

func clockCommand() *cli.Command {
	return &cli.Command{
		Name:  "clock",
		Usage: "correct the time of the registry",
		Subcommands: []*cli.Command{{
			Name:      "accept",
			Usage:     "confirm that the clock is correct",
			ArgsUsage: " ",
			Description: "Run it if skerry status reports ClockBehind or ClockJumped, and you have checked the clock. Stored\n" +
				"times in the future are reset to the present, and age-based rules and grace periods resume. The\n" +
				"command deletes nothing.",
			Flags:  cmdutil.ConnectFlags(cmdutil.OutputFlag()),
			Action: acceptClock,
		}},
	}
}

// clockRows adds a problem of the registry's clock to the status. It adds nothing if text is empty.
func clockRows(w io.Writer, text string) {
	if text != "" {
		cmdutil.Row(w, "Clock", text+". Age-based rules and grace periods are paused.")
	}
}

func acceptClock(c *cli.Context) error {
	client, err := cmdutil.Connect(c)
	if err != nil {
		return err
	}
	if err := client.AcceptClock(c.Context); err != nil {
		return err
	}
	return cmdutil.ShowDone(c, resultOf(c, "", "accepted"), "The registry trusts the clock again.")
}
