package cli

import (
	"encoding/json"
	"fmt"
	"io"
	"time"

	"github.com/urfave/cli/v2"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/appliance/cli/cmdutil"
	"skerry.dev/skerry/appliance/config/setting"
	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/appliance/plain/human"
	"skerry.dev/skerry/kube/resource"
)

func tokenCommand() *cli.Command {
	return &cli.Command{
		Name:  "token",
		Usage: "manage access tokens for scripts and CI",
		Subcommands: []*cli.Command{
			{
				Name: "create", Usage: "create a token and print its secret", ArgsUsage: "NAME",
				Description: "Log in with NAME as the user name and the secret as the password, or send the secret as a\n" +
					"bearer token.\n" +
					"   skerry token create ci --role system:image-pusher --on team --expires 90d\n" +
					"Every user of this registry can create personal tokens, which are called USER/NAME. Such a\n" +
					"token never has more permissions than its owner. Administrators of a namespace can create\n" +
					"tokens for it, which are called NAMESPACE/NAME.",
				Flags: cmdutil.ConnectFlags(cmdutil.OutputFlag(),
					&cli.StringFlag{
						Name: "expires", Value: "90d", Usage: "let the token expire after this `TIME`: for example 90d, 12h or never",
					},
					&cli.StringFlag{Name: "role", Usage: "grant `ROLE` to the token; skerry role names lists the roles"},
					&cli.StringSliceFlag{Name: "on", Usage: "grant the role for repositories that match `PATTERN` (repeatable)"},
				), Action: tokenCreate,
			},
			{
				Name: "generate", Usage: "print a new secret and its Token object, without a registry", ArgsUsage: "NAME",
				Description: "The object goes to standard output, and has only the hash of the secret. The secret goes to\n" +
					"standard error. It works at each registry that applies the object.\n" +
					"   skerry token generate ci --expires 2030-01-31 > registry/token-ci.yaml",
				Flags: []cli.Flag{
					&cli.StringFlag{
						Name: "expires", Value: "90d", Usage: "let the token expire at this `TIME`: for example 2030-01-31, 90d or never",
					},
					&cli.StringFlag{
						Name: "output", Aliases: []string{"o"}, Value: "yaml",
						Usage: "use this `FORMAT`: yaml for the object, or json for both the secret and the object",
					},
				}, Action: tokenGenerate,
			},
			{
				Name: "list", Usage: "list tokens", ArgsUsage: " ",
				Flags: cmdutil.ConnectFlags(cmdutil.OutputFlag()), Action: tokenList,
			},
			tokenShowCommand(),
			{
				Name: "renew", Usage: "replace the secret of a token and print the new one", ArgsUsage: "NAME",
				Description: "The old secret stops working immediately. The token keeps its roles, and its lifetime starts\n" +
					"again. If a file declares the token, the next sync keeps the secret, but restores the file's expiry.\n" +
					"The first secret of a token from Harbor keeps the robot's expiry.",
				Flags: cmdutil.ConnectFlags(cmdutil.OutputFlag()), Action: tokenRenew, BashComplete: completeNames(tokens),
			},
			{
				Name: "delete", Usage: "delete tokens and revoke their access immediately", ArgsUsage: "NAME…",
				Flags: cmdutil.ConnectFlags(cmdutil.OutputFlag()), Action: tokenDelete, BashComplete: completeNames(tokens),
			},
		},
	}
}

func tokenCreate(c *cli.Context) error {
	args, err := cmdutil.WantArgs(c, "NAME")
	if err != nil {
		return err
	}
	expires, err := parseExpires(c.String("expires"), "never", time.Now(), plain.Age)
	if err != nil {
		return err
	}
	client, err := cmdutil.Connect(c)
	if err != nil {
		return err
	}
	secret, err := client.AddToken(c.Context, args[0], api.TokenRequest{
		Expires: expires, Role: c.String("role"), On: c.StringSlice("on"),
	})
	if err != nil {
		return err
	}
	r := resultOf(c, args[0], api.ResultCreated)
	r.Secret, r.Expires = secret, expires.UTC().Truncate(time.Second)
	return showSecret(c, r, "Secret for "+args[0])
}

func tokenRenew(c *cli.Context) error {
	args, err := cmdutil.WantArgs(c, "NAME")
	if err != nil {
		return err
	}
	client, err := cmdutil.Connect(c)
	if err != nil {
		return err
	}
	secret, err := client.RenewToken(c.Context, args[0])
	if err != nil {
		return cmdutil.NameNotFound(err, "token", args[0], "token list")
	}
	r := resultOf(c, args[0], "renewed")
	r.Secret = secret
	return showSecret(c, r, "New secret for "+args[0])
}

// A generatedToken is the result of skerry token generate -o json.
type generatedToken struct {
	Name     string          `json:"name"`
	Secret   string          `json:"secret"`
	Document json.RawMessage `json:"document"`
}

func tokenGenerate(c *cli.Context) error {
	args, err := cmdutil.WantArgs(c, "NAME")
	if err != nil {
		return err
	}
	if err := auth.CheckName(args[0]); err != nil {
		return cmdutil.Usage(err)
	}
	if !cmdutil.WantsData(c) {
		return cmdutil.Usagef("output format %q: expected yaml or json", c.String("output"))
	}
	spec := resource.TokenSpec{Expires: c.String("expires")}
	if _, err := spec.Expiry(); err != nil {
		now := time.Now().Truncate(time.Second)
		end, err := parseExpires(spec.Expires, "a date such as 2030-01-31, or never", now, plain.Age)
		if err != nil {
			return err
		}
		spec.Expires = resource.ExpiryText(end)
	}
	var secret string
	secret, spec.SecretHash = auth.NewToken()
	kind, _ := resource.KindOf(resource.TokenKind) // this kind always exists
	doc, err := kind.ViewDocument("", args[0], spec)
	if err != nil {
		return err
	}
	if c.String("output") == "json" {
		return cmdutil.Show(c, generatedToken{Name: args[0], Secret: secret, Document: doc}, nil)
	}
	_, err = fmt.Fprintf(c.App.ErrWriter, "Secret for %s (it will not be shown again):\n%s\n", args[0], secret)
	if err != nil {
		return err
	}
	return printDocuments(c.App.Writer, doc)
}

// parseExpires reads a period such as 90d, and returns the time at which it ends. It returns the zero time for "never".
// others names the other forms that the flag accepts.
func parseExpires(s, others string, now time.Time, read func(string) (time.Duration, error)) (time.Time, error) {
	if s == resource.Never {
		return time.Time{}, nil
	}
	d, err := setting.Positive(s, read)
	if err != nil {
		return time.Time{}, cmdutil.Usagef("--expires %v; it can also be %s", err, others)
	}
	return now.Add(d), nil
}

func tokenList(c *cli.Context) error {
	client, err := cmdutil.Connect(c)
	if err != nil {
		return err
	}
	tokens, err := client.Tokens(c.Context)
	if err != nil {
		return err
	}
	return cmdutil.Show(c, tokens, func(w io.Writer) {
		cmdutil.Row(w, "NAME", "EXPIRES", "CREATED", "BY", "ROLES")
		for _, t := range tokens {
			expires := "never"
			if !t.Expires.IsZero() {
				expires = human.Time(t.Expires)
			}
			if t.Expired {
				expires += " (expired)"
			}
			cmdutil.Row(w, t.Name, expires, human.Time(t.Created), t.Actor, rolesOf(t))
		}
	})
}

func tokenDelete(c *cli.Context) error {
	client, err := cmdutil.Connect(c)
	if err != nil {
		return err
	}
	return deleteEach(c, "Deleted the token %s.", func(r *changeResult) error {
		return cmdutil.NameNotFound(client.DeleteToken(c.Context, r.Name), "token", r.Name, "token list")
	})
}
