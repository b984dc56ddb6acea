package cli

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/cli/cmdutil"
	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/appliance/plain/human"
)

// secretMax limits the length of a password or a token, in bytes. Tokens of Kubernetes and of OIDC issuers are long.
const secretMax = 64 << 10

func userCommand() *cli.Command {
	return &cli.Command{
		Name:  "user",
		Usage: "manage users",
		Subcommands: []*cli.Command{
			{
				Name: "create", Usage: "create a user", ArgsUsage: "NAME",
				Description: "Without a password flag, the command creates a password and prints it once. A new user has\n" +
					"no permissions until you grant a role to it or to one of its groups (skerry role grant), or\n" +
					"use --admin.",
				Flags: passwordFlags(cmdutil.OutputFlag(),
					&cli.BoolFlag{Name: "admin", Usage: "give the user all permissions"},
					&cli.StringSliceFlag{Name: "group", Usage: "add the user to `GROUP` (repeatable)"},
				), Action: userAdd,
			},
			userShowCommand(),
			userEditCommand(),
			passwdCommand(),
			userImportCommand(),
			userTestCommand(),
			userConfirmLeftCommand(),
			{
				Name: "list", Usage: "list users", ArgsUsage: " ",
				Flags: cmdutil.ConnectFlags(cmdutil.OutputFlag()), Action: userList,
			},
			{
				Name: "delete", Usage: "delete users and their granted roles", ArgsUsage: "NAME…",
				Description: "The command also revokes their personal tokens and join tokens. It lists other credentials that\n" +
					"they created, which keep working.",
				Flags: cmdutil.ConnectFlags(cmdutil.OutputFlag()), Action: userDelete, BashComplete: completeNames(accounts),
			},
		},
	}
}

// passwordFlags is like cmdutil.ConnectFlags, for commands that set a password. Here --password-file has the new
// password, and --login-password-file has the password of the login.
func passwordFlags(more ...cli.Flag) []cli.Flag {
	flags := slices.DeleteFunc(cmdutil.ConnectFlags(), func(f cli.Flag) bool {
		return slices.Contains(f.Names(), "password-file")
	})
	return append(append(flags,
		&cli.StringFlag{
			Name: "login-password-file", EnvVars: cmdutil.EnvVars("PASSWORD_FILE"),
			Usage: "read the password of --username from `FILE` (default: $SKERRY_PASSWORD)",
		},
		&cli.StringFlag{Name: "password-file", Usage: "read the new password from `FILE`"},
		&cli.BoolFlag{Name: "password-stdin", Usage: "read the new password from standard input"},
	), more...)
}

// newPassword reads the new password from --password-file or standard input. It returns "" if neither flag is set.
func newPassword(c *cli.Context) (string, error) {
	file := c.String("password-file")
	if file != "" && c.Bool("password-stdin") {
		return "", cmdutil.Usagef("--password-file and --password-stdin: choose one")
	}
	from := c.App.Reader
	switch {
	case file != "":
		text, err := plain.ReadFile(file)
		if err != nil {
			return "", fmt.Errorf("read password: %w", err)
		}
		from = strings.NewReader(plain.Password(text))
	case !c.Bool("password-stdin"):
		return "", nil
	}
	password, err := readSecret(from)
	if typo := plain.CheckUTF8([]byte(password)); typo != nil { // the request would carry another character
		return "", fmt.Errorf("read password: %w", typo)
	}
	return password, err
}

// readSecret reads a password or a token from the first line of from, without the spaces around it.
func readSecret(from io.Reader) (string, error) {
	line, err := plain.ReadLine(from, secretMax+1)
	if err != nil {
		return "", fmt.Errorf("read password: %w", err)
	}
	password := plain.Trim(line)
	if len(password) > secretMax {
		return "", plain.Limitf("read password: the first line is over the limit of %s", plain.Bytes(secretMax))
	}
	if password == "" {
		return "", errors.New("read password: the first line is empty")
	}
	return password, nil
}

func userAdd(c *cli.Context) error {
	args, err := cmdutil.WantArgs(c, "NAME")
	if err != nil {
		return err
	}
	password, err := newPassword(c)
	if err != nil {
		return err
	}
	client, err := cmdutil.Connect(c)
	if err != nil {
		return err
	}
	made, err := client.AddUser(c.Context, args[0], api.UserRequest{
		Password: password, Admin: c.Bool("admin"), Groups: c.StringSlice("group"),
	})
	if err != nil {
		return err
	}
	warnOfPassword(c, password)
	if made == "" { // standard output is only for a password
		_, _ = fmt.Fprintf(c.App.ErrWriter, "Created the user %s.\n", args[0])
	}
	r := resultOf(c, args[0], api.ResultCreated)
	r.Password = made
	return showSecret(c, r, "Password for "+args[0])
}

func userList(c *cli.Context) error {
	client, err := cmdutil.Connect(c)
	if err != nil {
		return err
	}
	users, err := client.Users(c.Context)
	if err != nil {
		return err
	}
	logins := slices.ContainsFunc(users, func(u api.User) bool { return u.LDAP != "" || u.Disabled })
	return cmdutil.Show(c, users, func(w io.Writer) {
		line := func(cells ...any) {
			if !logins { // all accounts are local and enabled
				cells = slices.Delete(cells, 2, 3)
			}
			cmdutil.Row(w, cells...)
		}
		line("NAME", "ADMIN", "LOGIN", "GROUPS", "CREATED")
		for _, u := range users {
			login := checkedBy(u)
			if u.Disabled {
				login = "disabled"
			}
			if u.External {
				login += ", no account"
			}
			line(u.Name, yes(u.Admin || u.AdminByRole), login, strings.Join(u.Groups, ","), human.Time(u.Created))
		}
	})
}

func userDelete(c *cli.Context) error {
	client, err := cmdutil.Connect(c)
	if err != nil {
		return err
	}
	return deleteEach(c, "Deleted the user %s.", func(r *changeResult) error {
		deleted, err := client.DeleteUser(c.Context, r.Name)
		r.Revoked, r.Warnings = deleted.Revoked, deleted.Warnings
		tellWithdrawal(c, r.Revoked, r.Warnings)
		return cmdutil.NameNotFound(err, "user", r.Name, "user list")
	})
}
