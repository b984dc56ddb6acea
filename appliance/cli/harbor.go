package cli

import (
	"errors"
	"fmt"
	"net/url"
	"time"

	"github.com/urfave/cli/v2"

	"skerry.dev/skerry/appliance/cli/cmdutil"
	"skerry.dev/skerry/appliance/harbor"
	"skerry.dev/skerry/appliance/lazy"
	"skerry.dev/skerry/tls/certfile"
)

var groupProviderName = lazy.Regexp(`^[a-z0-9]([a-z0-9.-]*[a-z0-9])?$`)

// withHarbor lets the command export read a Harbor instead of a Skerry.
func withHarbor(command *cli.Command) *cli.Command {
	fromSkerry := command.Action
	command.Description += "\nWith --from-harbor, the flags --username, --password-file and --ca are for Harbor.\n" +
		"Settings that become stricter or are omitted get a comment, and exit code 3.\n" +
		"   skerry export --from-harbor harbor.example --password-file password --team-rules > harbor.yaml"
	command.Flags = append(command.Flags,
		&cli.StringFlag{Name: "from-harbor", Usage: "translate the settings of the Harbor at this `URL` or HOST[:PORT]"},
		&cli.StringFlag{
			Name: "group-provider", Usage: "with --from-harbor: grant roles to groups of the LDAP or OIDC provider `NAME`",
		},
		&cli.BoolFlag{Name: "team-rules", Usage: "with --from-harbor: let each namespace own its retention and tag rules"},
	)
	command.Action = func(c *cli.Context) error {
		switch {
		case c.IsSet("from-harbor"):
			return exportHarbor(c)
		case c.IsSet("group-provider"):
			return cmdutil.Usagef("--group-provider needs --from-harbor")
		case c.IsSet("team-rules"):
			return cmdutil.Usagef("--team-rules needs --from-harbor")
		}
		return fromSkerry(c)
	}
	return command
}

func exportHarbor(c *cli.Context) error {
	if err := checkHarborFlags(c); err != nil {
		return err
	}
	client, err := harborClient(c)
	if err != nil {
		return err
	}
	var shown time.Time
	client.Progress = func(done, total int) {
		if done == total || time.Since(shown) > 2*time.Second {
			shown = time.Now()
			_, _ = fmt.Fprintf(c.App.ErrWriter, "Read %d of %s.\n", done, cmdutil.Count(total, "project"))
		}
	}
	installation, err := client.Read(c.Context)
	if certfile.UnknownAuthority(err) { // the general hint is about the CA of a Skerry
		return fmt.Errorf("the certificate of %s is not trusted; give Harbor's CA certificate with --ca FILE", client.Host)
	}
	if err != nil {
		return errors.New("nothing was exported: " + err.Error()) // the hints for wrapped errors are about a Skerry
	}
	result := harbor.Translate(installation, harbor.Options{
		GroupProvider: c.String("group-provider"), TeamRules: c.Bool("team-rules"), Now: time.Now(),
	})
	if _, err := c.App.Writer.Write(result.YAML); err != nil {
		return err
	}
	cmdutil.PrintNotes(c, result.Notes)
	for _, warning := range result.Warnings {
		_, _ = fmt.Fprintln(c.App.ErrWriter, "warning:", warning)
	}
	_, _ = fmt.Fprintln(c.App.ErrWriter, result.Summary(), "Read the comments. The output ends with the import commands.")
	if result.Stricter+result.Omitted+len(result.Warnings) > 0 {
		return cmdutil.ErrFound
	}
	return nil
}

func checkHarborFlags(c *cli.Context) error {
	for _, flag := range []string{"server", "context", "data", "show-secrets"} {
		if cmdutil.OnCommandLine(c, flag) {
			return cmdutil.Usagef("--%s does not apply to --from-harbor; omit it", flag)
		}
	}
	switch provider := c.String("group-provider"); {
	case c.String("output") != "yaml":
		return cmdutil.Usagef("--from-harbor prints only YAML, because it needs comments; omit --output")
	case c.IsSet("group-provider") && !groupProviderName().MatchString(provider):
		return cmdutil.Usagef("--group-provider %q: expected only the provider's name, such as corp", provider)
	case !cmdutil.OnCommandLine(c, "password-file") || c.String("password-file") == "":
		return cmdutil.Usagef("--from-harbor needs --password-file FILE, with the password of a Harbor administrator")
	}
	return nil
}

// harborClient reads only the command line, because variables and contexts have the credentials of a Skerry.
func harborClient(c *cli.Context) (client harbor.Client, err error) {
	u, err := url.Parse(cmdutil.BaseURL(c.String("from-harbor")))
	if err != nil || u.Host == "" || u.User != nil || u.Path != "" || u.Scheme != "https" && u.Scheme != "http" {
		return client, cmdutil.Usagef("--from-harbor: expected an address without credentials or a path, " +
			"such as harbor.example")
	}
	client = harbor.Client{Scheme: u.Scheme, Host: u.Host, Username: "admin"}
	if cmdutil.OnCommandLine(c, "username") || cmdutil.OnCommandLine(c, "u") {
		client.Username = c.String("username")
	}
	if client.Password, err = cmdutil.GivenPassword(c.String("password-file")); err != nil {
		return client, err
	}
	ca := ""
	if cmdutil.OnCommandLine(c, "ca") {
		ca = c.String("ca")
	}
	client.Transport, err = cmdutil.TransportTo(u.Host, ca)
	return client, err
}
