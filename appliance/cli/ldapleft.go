package cli

import (
	"io"
	"strings"

	"github.com/urfave/cli/v2"

	"skerry.dev/skerry/appliance/cli/cmdutil"
)

func userConfirmLeftCommand() *cli.Command {
	return &cli.Command{
		Name: "confirm-left", Usage: "suspend the users that an LDAP directory no longer has", ArgsUsage: "DIRECTORY",
		Description: "If most users of a directory are missing, the registry suspects a wrong setting and keeps them.\n" +
			"skerry user list shows them as missing. This command confirms that they have left.\n" +
			"It deletes nothing. A user who is found again gets access back.",
		Flags: cmdutil.ConnectFlags(cmdutil.OutputFlag()), Action: userConfirmLeft,
	}
}

func userConfirmLeft(c *cli.Context) error {
	args, err := cmdutil.WantArgs(c, "DIRECTORY")
	if err != nil {
		return err
	}
	client, err := cmdutil.Connect(c)
	if err != nil {
		return err
	}
	directory := strings.TrimPrefix(args[0], "ldap/")
	left, err := client.ConfirmLeft(c.Context, directory)
	if err != nil {
		return err
	}
	return cmdutil.Show(c, left, func(w io.Writer) {
		if len(left.Users) == 0 {
			cmdutil.Row(w, "No user of "+directory+" is marked as missing. Nothing was changed.")
		}
		for _, name := range left.Users {
			cmdutil.Row(w, "Suspended the user "+name+".")
		}
	})
}
