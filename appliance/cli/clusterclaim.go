package cli

import (
	"github.com/urfave/cli/v2"

	"skerry.dev/skerry/appliance/cli/cmdutil"
)

func clusterClaimCommand() *cli.Command {
	return &cli.Command{
		Name: "claim", Usage: "let this registry replace its clones, or continue after a revert", ArgsUsage: " ",
		Description: "Run it if skerry status reports RegistryForked, after you have stopped all other copies. This\n" +
			"registry then deletes in its bucket and its backup directories again. That includes the blobs and\n" +
			"snapshots that only a copy needs.",
		Flags: cmdutil.ConnectFlags(cmdutil.OutputFlag()), Action: clusterClaim,
	}
}

func clusterClaim(c *cli.Context) error {
	client, err := cmdutil.Connect(c)
	if err != nil {
		return err
	}
	if err := client.Claim(c.Context); err != nil {
		return err
	}
	return cmdutil.ShowText(c, resultOf(c, "", "claimed"),
		"This registry replaces its copies. Do not start them again.\n"+
			"Run skerry check to find blobs that a copy has deleted, and then make a backup.\n")
}
