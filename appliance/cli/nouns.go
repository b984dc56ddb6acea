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

// A noun is a kind of configuration objects that has its own command.
type noun struct {
	kind      string
	one, many string // as in "a quota" and "quotas"
}

// verbs returns own, and the generic list, show, edit and delete where own has no command with that name.
func (n noun) verbs(own ...*cli.Command) []*cli.Command {
	for _, verb := range []*cli.Command{n.list(), n.show(), n.edit(), n.delete()} {
		if named(own, verb.Name) == nil {
			own = append(own, verb)
		}
	}
	return own
}

func (n noun) list() *cli.Command {
	return &cli.Command{
		Name: "list", Usage: "list " + n.many, ArgsUsage: " ", Flags: cmdutil.ConnectFlags(cmdutil.OutputFlag()),
		Action: func(c *cli.Context) error {
			c.App.Metadata[metaKind] = n.kind
			return get(c)
		},
	}
}

func (n noun) show() *cli.Command {
	command := n.adapt(getCommand(), "show the settings of "+n.one, "NAME")
	command.Name = "show"
	for _, f := range command.Flags {
		if output, ok := f.(*cli.StringFlag); ok && output.Name == "output" {
			output.Value = "yaml"
		}
	}
	return command
}

func (n noun) edit() *cli.Command {
	return n.adapt(editCommand(), "change "+n.one+" in an editor", "NAME")
}

func (n noun) delete() *cli.Command { return n.adapt(deleteCommand(), "delete "+n.many, "NAME…") }

// adapt turns a command that takes KIND NAME into one that takes only names.
func (n noun) adapt(generic *cli.Command, usage, arguments string) *cli.Command {
	return &cli.Command{
		Name: generic.Name, Usage: usage, ArgsUsage: arguments, Flags: generic.Flags, BashComplete: completeKind(n.kind, ""),
		Action: func(c *cli.Context) error {
			if c.NArg() == 0 && c.App.Metadata[metaName] == nil {
				return cmdutil.Usagef("%s needs the name of %s", c.Command.Name, n.one)
			}
			c.App.Metadata[metaKind] = n.kind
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
		Subcommands: noun{"ldap", "a directory", "directories"}.verbs(createLDAPCommand()),
	}
}

func quotaCommand() *cli.Command {
	return &cli.Command{
		Name: "quota", Usage: "limit the size of namespaces and repositories",
		Subcommands: noun{"resourcequota", "a quota", "quotas"}.verbs(createQuotaCommand()),
	}
}

func retentionCommand() *cli.Command {
	return &cli.Command{
		Name: "retention", Usage: "delete old tags automatically",
		Subcommands: noun{"retentionpolicy", "a retention policy", "retention policies"}.verbs(createRetentionCommand()),
	}
}

func webhookCommand() *cli.Command {
	return &cli.Command{
		Name: "webhook", Usage: "notify other systems when tags change",
		Subcommands: noun{"webhook", "a webhook", "webhooks"}.verbs(createWebhookCommand()),
	}
}

func secretCommand() *cli.Command {
	return &cli.Command{
		Name: "secret", Usage: "manage passwords and keys that other objects need",
		Subcommands: noun{"secret", "a Secret", "Secrets"}.verbs(createSecretCommand()),
	}
}

func configMapCommand() *cli.Command {
	return &cli.Command{
		Name: "configmap", Usage: "manage text files that other objects need",
		Subcommands: noun{"configmap", "a ConfigMap", "ConfigMaps"}.verbs(createConfigMapCommand()),
	}
}
