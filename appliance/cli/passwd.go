package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/urfave/cli/v2"
	"golang.org/x/term"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/cli/cmdutil"
	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/appliance/plain/screen"
)

func passwdCommand() *cli.Command {
	return &cli.Command{
		Name: "passwd", Usage: "change a password and revoke the user's sessions", ArgsUsage: "NAME",
		Description: "On a terminal, the command asks for the new password. With --generate, it creates a password and\n" +
			"prints it once. Without a password flag, it also does so if its input or its output is not a terminal.\n" +
			"An LDAP user becomes a local user.",
		Flags: passwordFlags(cmdutil.OutputFlag(),
			&cli.BoolFlag{Name: "generate", Usage: "create a random password, and print it once"},
			&cli.StringFlag{Name: "ldap", Usage: "let the directory `NAME` check the password; tokens and roles are kept"},
		),
		Action: userPasswd, BashComplete: completeNames(accounts),
	}
}

func userPasswd(c *cli.Context) error {
	args, err := cmdutil.WantArgs(c, "NAME")
	if err != nil {
		return err
	}
	if c.IsSet("ldap") {
		return userToLDAP(c, args[0])
	}
	if c.Bool("generate") && (c.String("password-file") != "" || c.Bool("password-stdin")) {
		return cmdutil.Usagef("--generate creates the password; leave out --password-file and --password-stdin")
	}
	password, err := newPassword(c)
	if err != nil {
		return err
	}
	client, err := cmdutil.Connect(c)
	if err != nil {
		return err
	}
	// A script that captures the output may still have the terminal as its input.
	in, is := c.App.Reader.(*os.File)
	if password == "" && !c.Bool("generate") && is && cmdutil.IsTerminal(in) &&
		cmdutil.IsTerminal(screen.Raw(c.App.Writer)) {
		if password, err = askNewPassword(c, in, args[0]); err != nil {
			return err
		}
	}
	made, err := client.SetPassword(c.Context, args[0], api.PasswordRequest{Password: password})
	if err != nil {
		return cmdutil.NameNotFound(err, "user", args[0], "user list")
	}
	warnOfPassword(c, password)
	if made == "" {
		_, _ = fmt.Fprintf(c.App.ErrWriter, "The password of %s was changed.\n", args[0])
	}
	if client.User == args[0] && !renewLogin(client, cmp.Or(made, password)) {
		_, _ = fmt.Fprintf(c.App.ErrWriter, "Log in again with the new password: %s\n",
			plain.Command("skerry", "login", strings.TrimPrefix(client.Base, "https://"), "--username", args[0]))
	}
	r := resultOf(c, args[0], api.ResultConfigured)
	r.Password = made
	return showSecret(c, r, "New password for "+args[0])
}

// renewLogin puts the new password into the contexts that have the login of client. It reports whether there was such a
// context, and whether it was saved.
func renewLogin(client *api.Client, password string) bool {
	all, err := cmdutil.ReadContexts()
	if err != nil {
		return false
	}
	found := false
	for i, r := range all.Remotes {
		if r.Server == client.Base && r.Username == client.User && r.Password == client.Password {
			all.Remotes[i].Password, found = password, true
		}
	}
	return found && all.Write() == nil
}

// askNewPassword prompts twice for a password at the terminal in, without echo. It never returns an empty password.
func askNewPassword(c *cli.Context, in *os.File, name string) (string, error) {
	var typed []string
	for _, prompt := range []string{"New password for " + name + ": ", "Type it again: "} {
		password, err := askHidden(c, in, prompt)
		if err != nil {
			return "", err
		}
		if password == "" {
			return "", errors.New("the password is empty, so nothing was changed; for a random one, use --generate")
		}
		typed = append(typed, password)
	}
	if typed[0] != typed[1] {
		return "", errors.New("the two passwords differ, so nothing was changed; try again")
	}
	return typed[0], nil
}

// askHidden prompts for a line at the terminal in, without echo. After Ctrl+C it turns the echo on again, and returns
// the cause of the context.
func askHidden(c *cli.Context, in *os.File, prompt string) (string, error) {
	fd := int(in.Fd())
	before, err := term.GetState(fd)
	if err != nil {
		return "", fmt.Errorf("read password: %w", err)
	}
	_, _ = fmt.Fprint(c.App.ErrWriter, prompt)
	defer func() { _, _ = fmt.Fprintln(c.App.ErrWriter) }()
	var line []byte
	read := make(chan error, 1)
	go func() { // nothing interrupts the read, so after Ctrl+C this ends with the process
		var err error
		line, err = term.ReadPassword(fd)
		read <- err
	}()
	select {
	case <-c.Done():
		return "", errors.Join(context.Cause(c.Context), term.Restore(fd, before))
	case err := <-read:
		if err != nil {
			return "", fmt.Errorf("read password: %w", err)
		}
		return string(line), nil
	}
}
