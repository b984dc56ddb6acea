package cli

import (
	"io"
	"strings"

	"github.com/urfave/cli/v2"
)

func userConfirmLeftCommand() *cli.Command {
	return &cli.Command{
		Name: "confirm-left", Usage: "suspend the users that an LDAP directory no longer has", ArgsUsage: "DIRECTORY",
		Description: "If most users of a directory are missing, the registry suspects a wrong setting and keeps them.\n" +
			"skerry user list shows them as missing. This command confirms that they have left.\n" +
			"It deletes nothing. A user who is found again gets access back.",
		Flags: connectFlags(outputFlag()), Action: userConfirmLeft,
	}
}

func userConfirmLeft(c *cli.Context) error {
	args, err := wantArgs(c, "DIRECTORY")
	if err != nil {
		return err
	}
	client, err := connect(c)
	if err != nil {
		return err
	}
	directory := strings.TrimPrefix(args[0], "ldap/")
	left, err := client.ConfirmLeft(c.Context, directory)
	if err != nil {
		return err
	}
	return show(c, left, func(w io.Writer) {
		if len(left.Users) == 0 {
			row(w, "No user of "+directory+" is marked as missing. Nothing was changed.")
		}
		for _, name := range left.Users {
			row(w, "Suspended the user "+name+".")
		}
	})
}
