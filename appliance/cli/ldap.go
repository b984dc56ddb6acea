package cli

import (
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/dustin/go-humanize/english"
	"github.com/urfave/cli/v2"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/cli/cmdutil"
	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/appliance/plain/human"
	"skerry.dev/skerry/kube/resource"
)

func userTestCommand() *cli.Command {
	return &cli.Command{
		Name: "test", Usage: "show each step of an LDAP user's login", ArgsUsage: "NAME",
		Description: "On a terminal, the command asks for the password of the user. Otherwise it reads standard input.\n" +
			"With an empty password, it tests all other steps. It changes nothing.",
		Flags: cmdutil.ConnectFlags(cmdutil.OutputFlag()), Action: userTest, BashComplete: completeNames(accounts),
	}
}

func userTest(c *cli.Context) error {
	args, err := cmdutil.WantArgs(c, "NAME")
	if err != nil {
		return err
	}
	client, err := cmdutil.Connect(c)
	if err != nil {
		return err
	}
	q := api.LDAPTest{User: args[0]}
	if q.Password, err = testedPassword(c, "Password of "+q.User+": "); err != nil {
		return err
	}
	r, err := client.TestLDAP(c.Context, q)
	if err != nil {
		return err
	}
	if cmdutil.WantsData(c) {
		err = cmdutil.Show(c, r, nil)
	} else {
		_, err = io.WriteString(c.App.Writer, stepsText(r))
	}
	return errors.Join(err, failedStep(r))
}

// testedPassword asks for the password of a user, or reads a line of standard input. The result may be empty.
func testedPassword(c *cli.Context, prompt string) (string, error) {
	if in, is := c.App.Reader.(*os.File); is && cmdutil.IsTerminal(in) {
		return askHidden(c, in, prompt)
	}
	line, err := plain.ReadLine(c.App.Reader, secretMax)
	if err != nil {
		return "", fmt.Errorf("read password: %w", err)
	}
	return strings.TrimRight(line, "\r\n"), nil
}

// stepsText returns the steps of a test, and what the user may do. No line is cut, whatever the terminal's width is.
func stepsText(r api.LDAPReport) string {
	var steps, rest strings.Builder
	for _, s := range r.Steps {
		cmdutil.Row(&steps, s.Name, s.Text, fmt.Sprintf("%d ms", s.Milliseconds))
	}
	for _, text := range r.Warnings {
		cmdutil.Row(&rest, "warning: "+text)
	}
	if r.Problem == "" && r.Account != "" {
		cmdutil.Row(&rest, permissionsText(r))
	}
	return cmdutil.LayOut(steps.String(), 0) + rest.String()
}

func permissionsText(r api.LDAPReport) string {
	var roles []string
	if r.Admin {
		roles = append(roles, "all permissions")
	}
	for _, g := range r.Roles {
		roles = append(roles, g.Role+" on "+g.On)
	}
	can := r.Account + " can log in"
	if !r.Accepted {
		can += " with the right password"
	}
	if len(roles) == 0 {
		return can + ", but has no role yet. Next: skerry role grant ROLE --group " + r.Directory + ":GROUP --on NAMESPACE"
	}
	return can + ", and has " + strings.Join(roles, ", ") + "."
}

func failedStep(r api.LDAPReport) error {
	if r.Problem == "" {
		return nil
	}
	return fmt.Errorf("%s: %s", r.Failed, r.Problem)
}

// checkedBy describes who checks the password of an account.
func checkedBy(u api.User) string {
	switch {
	case u.LDAP == "":
		return "local"
	case u.Stopped == "" && u.Missing:
		return u.LDAP + ": missing there, not suspended"
	case u.Stopped == "":
		return u.LDAP
	case u.StoppedSince.IsZero():
		return u.LDAP + ": " + u.Stopped
	}
	return u.LDAP + ": " + u.Stopped + " there, " + human.Time(u.StoppedSince)
}

func ldapRows(w io.Writer, all []api.LDAPStatus) {
	for _, d := range all {
		text := "reachable."
		switch {
		case d.Away:
			text = "no response for " + strings.TrimSpace(humanize.RelTime(d.Since, time.Now(), "", "")) + ". Tokens work."
			if d.Refused {
				text = "rejects the registry's bind credentials. Tokens work."
			}
			text = strings.Replace(text, "for now", "for a second", 1)
		case d.Problem != "":
			text = "returns errors. Tokens work."
		}
		if d.Remembered > 0 {
			text += fmt.Sprintf(" This node remembers %s until it restarts, at most until %s.",
				english.Plural(d.Remembered, "login", ""), d.Until.Local().Format("2 January"))
		}
		cmdutil.Row(w, "LDAP", d.Name+": "+text)
	}
}

func userToLDAP(c *cli.Context, name string) error {
	if c.Bool("generate") || c.String("password-file") != "" || c.Bool("password-stdin") {
		return cmdutil.Usagef("with --ldap, the directory has the password; leave out the other password flags")
	}
	client, err := cmdutil.Connect(c)
	if err != nil {
		return err
	}
	if err := client.SetLDAP(c.Context, name, c.String("ldap")); err != nil {
		return cmdutil.NameNotFound(err, "user", name, "user list")
	}
	return cmdutil.ShowDone(c, resultOf(c, name, api.ResultConfigured),
		"%s now logs in with the password of %s.", name, c.String("ldap"))
}

// withoutOtherLogins leaves out the providers of an OAuth object that are no directories, and names them on standard
// error. It returns cmdutil.ErrFound if there are any.
func withoutOtherLogins(c *cli.Context, docs []resource.Part) (own []resource.Part, skipped error) {
	for _, doc := range docs {
		if note, is := doc.OtherLogin(); is {
			cmdutil.Row(c.App.ErrWriter, "Skipped: "+note)
			skipped = cmdutil.ErrFound
		} else {
			own = append(own, doc)
		}
	}
	return own, skipped
}
