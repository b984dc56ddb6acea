package cli

import (
	"slices"

	"github.com/urfave/cli/v2"

	"skerry.dev/skerry/appliance/cli/cmdutil"
	"skerry.dev/skerry/kube/resource"
)

// metaKind is the key of the kind that the command implies, such as site for skerry site delete, in the metadata of the
// app.
const metaKind = "kind"

// metaName is the key of the name that the command implies if it has no arguments.
const metaName = "name"

// commonVerbs returns the verbs that all nouns share, in the order of the help.
func commonVerbs() []string { return []string{"list", "show", "create", "edit", "delete"} }

// A kindCommand is a kind of configuration objects that has its own command.
type kindCommand struct {
	kind      string
	one, many string // as in "a quota" and "quotas"
}

// verbs returns own, and the generic list, show, edit and delete where own has no command with that name.
func (k kindCommand) verbs(own ...*cli.Command) []*cli.Command {
	for _, verb := range []*cli.Command{k.list(), k.show(), k.edit(), k.delete()} {
		if named(own, verb.Name) == nil {
			own = append(own, verb)
		}
	}
	return own
}

func (k kindCommand) list() *cli.Command {
	return &cli.Command{
		Name: "list", Usage: "list " + k.many, ArgsUsage: " ", Flags: cmdutil.ConnectFlags(cmdutil.OutputFlag()),
		Action: func(c *cli.Context) error {
			c.App.Metadata[metaKind] = k.kind
			return get(c)
		},
	}
}

func (k kindCommand) show() *cli.Command {
	command := k.adapt(getCommand(), "show the settings of "+k.one, "NAME")
	command.Name = "show"
	for _, f := range command.Flags {
		if output, ok := f.(*cli.StringFlag); ok && output.Name == "output" {
			output.Value = "yaml"
		}
	}
	return command
}

func (k kindCommand) edit() *cli.Command {
	return k.adapt(editCommand(), "change "+k.one+" in an editor", "NAME")
}

func (k kindCommand) delete() *cli.Command {
	return k.adapt(deleteCommand(), "delete "+k.many, "NAME…")
}

// adapt turns a command that takes KIND NAME into one that takes only names.
func (k kindCommand) adapt(generic *cli.Command, usage, arguments string) *cli.Command {
	return &cli.Command{
		Name: generic.Name, Usage: usage, ArgsUsage: arguments, Flags: generic.Flags, BashComplete: completeKind(k.kind, ""),
		Action: func(c *cli.Context) error {
			if c.NArg() == 0 && c.App.Metadata[metaName] == nil {
				return cmdutil.Usagef("%s needs the name of %s", c.Command.Name, k.one)
			}
			c.App.Metadata[metaKind] = k.kind
			return generic.Action(c)
		},
	}
}

// single makes the name optional in a verb of a noun that has only one object.
func single(verb *cli.Command) *cli.Command {
	action := verb.Action
	verb.ArgsUsage = "[NAME]"
	verb.Action = func(c *cli.Context) error {
		c.App.Metadata[metaName] = resource.SingleName
		return action(c)
	}
	return verb
}

// sortVerbs moves the common verbs to the front.
func sortVerbs(commands []*cli.Command) {
	verbs := commonVerbs()
	rank := func(c *cli.Command) int {
		if i := slices.Index(verbs, c.Name); i >= 0 {
			return i
		}
		return len(verbs)
	}
	slices.SortStableFunc(commands, func(a, b *cli.Command) int { return rank(a) - rank(b) })
}

func ldapCommand() *cli.Command {
	return &cli.Command{
		Name: "ldap", Usage: "manage logins with LDAP and Active Directory",
		Subcommands: kindCommand{"ldap", "a directory", "directories"}.verbs(createLDAPCommand()),
	}
}

func quotaCommand() *cli.Command {
	return &cli.Command{
		Name: "quota", Usage: "limit the size of namespaces and repositories",
		Subcommands: kindCommand{"resourcequota", "a quota", "quotas"}.verbs(createQuotaCommand()),
	}
}

func retentionCommand() *cli.Command {
	return &cli.Command{
		Name: "retention", Usage: "delete old tags automatically",
		Subcommands: kindCommand{"retentionpolicy", "a retention policy", "retention policies"}.
			verbs(createRetentionCommand()),
	}
}

func webhookCommand() *cli.Command {
	return &cli.Command{
		Name: "webhook", Usage: "notify other systems of tag changes and problems",
		Subcommands: kindCommand{"webhook", "a webhook", "webhooks"}.verbs(createWebhookCommand(), webhookTestCommand()),
	}
}

func secretCommand() *cli.Command {
	return &cli.Command{
		Name: "secret", Usage: "manage passwords and keys that other objects need",
		Subcommands: kindCommand{"secret", "a Secret", "Secrets"}.verbs(createSecretCommand()),
	}
}

func configMapCommand() *cli.Command {
	return &cli.Command{
		Name: "configmap", Usage: "manage text files that other objects need",
		Subcommands: kindCommand{"configmap", "a ConfigMap", "ConfigMaps"}.verbs(createConfigMapCommand()),
	}
}
