package cli

import (
	"fmt"

	"github.com/urfave/cli/v2"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/appliance/cli/cmdutil"
	"skerry.dev/skerry/appliance/plain"
)

func userEditCommand() *cli.Command {
	return &cli.Command{
		Name: "edit", Usage: "change a user's groups or administrator flag, or disable the user", ArgsUsage: "NAME",
		Description: "The user keeps the password, roles and tokens. Changes take effect on the next request.\n" +
			"   skerry user edit ann --add-group ops --remove-group dev\n" +
			"Disabling or demoting revokes the user's join tokens, and lists other credentials that remain.\n" +
			"A user of an OIDC issuer has no account, and can only be disabled:\n" +
			"   skerry user edit oidc/dex:ann@example.org --disable",
		Flags: cmdutil.ConnectFlags(cmdutil.OutputFlag(),
			&cli.StringSliceFlag{Name: "add-group", Usage: "add the user to `GROUP` (repeatable)"},
			&cli.StringSliceFlag{Name: "remove-group", Usage: "remove the user from `GROUP` (repeatable)"},
			&cli.BoolFlag{Name: "admin", Usage: "give the user all permissions; --admin=false revokes them"},
			&cli.BoolFlag{Name: "disable", Usage: "end the user's sessions, and reject logins and personal tokens"},
			&cli.BoolFlag{Name: "enable", Usage: "accept the user's logins and personal tokens again"},
			&cli.BoolFlag{Name: "external", Usage: "with --disable, accept a name that the registry does not know"},
		),
		Action: userEdit, BashComplete: completeNames(accounts),
	}
}

// userEditOf reads the flags of skerry user edit.
func userEditOf(c *cli.Context) (api.UserEdit, error) {
	q := api.UserEdit{AddGroups: c.StringSlice("add-group"), RemoveGroups: c.StringSlice("remove-group")}
	q.External = c.Bool("external")
	if c.IsSet("admin") {
		q.Admin = new(c.Bool("admin"))
	}
	switch {
	case c.IsSet("disable") && c.IsSet("enable"):
		return q, cmdutil.Usagef("--disable and --enable: choose one")
	case c.IsSet("disable"):
		q.Disabled = new(c.Bool("disable"))
	case c.IsSet("enable"):
		q.Disabled = new(!c.Bool("enable"))
	case q.Admin == nil && len(q.AddGroups)+len(q.RemoveGroups) == 0:
		return q, cmdutil.Usagef("specify a change: --add-group, --remove-group, --admin, --admin=false, " +
			"--disable or --enable")
	}
	return q, nil
}

func userEdit(c *cli.Context) error {
	args, err := cmdutil.WantArgs(c, "NAME")
	if err != nil {
		return err
	}
	q, err := userEditOf(c)
	if err != nil {
		return err
	}
	client, err := cmdutil.Connect(c)
	if err != nil {
		return err
	}
	edited, err := client.EditUser(c.Context, args[0], q)
	if err != nil {
		return err
	}
	tellWithdrawal(c, edited.Revoked, edited.Warnings)
	r := resultOf(c, args[0], api.ResultConfigured)
	r.Revoked, r.Warnings = edited.Revoked, append(r.Warnings, edited.Warnings...)
	if !edited.Changed {
		r.Result = api.ResultUnchanged
		return cmdutil.ShowDone(c, r, "The user %s is unchanged.", args[0])
	}
	return cmdutil.ShowDone(c, r, "Changed the user %s.", args[0])
}

// tellWithdrawal prints which credentials of a user were revoked, and which remain.
func tellWithdrawal(c *cli.Context, revoked, warnings []string) {
	for _, sentence := range revoked {
		_, _ = fmt.Fprintln(c.App.ErrWriter, plain.Line(sentence))
	}
	cmdutil.PrintWarnings(c, warnings)
}

// warnOfPassword prints a warning if a new password is very short.
func warnOfPassword(c *cli.Context, password string) {
	if warning := auth.PasswordWarning(password); warning != "" {
		_, _ = fmt.Fprintln(c.App.ErrWriter, "Warning:", warning)
	}
}
