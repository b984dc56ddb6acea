package cli

import (
	"slices"
	"strings"

	"github.com/urfave/cli/v2"
)

// An alias is another form of a command. The help hides it, and skerry man lists it.
type alias struct{ form, command string }

// aliases returns the forms of kubectl, and the common verbs for commands with a better name.
func aliases() []alias {
	return []alias{
		{"create configmap", "configmap create"},
		{"create cm", "configmap create"},
		{"create ldap", "ldap create"},
		{"create quota", "quota create"},
		{"create resourcequota", "quota create"},
		{"create rollout", "rollout create"},
		{"create scanner", "scanner create"},
		{"create secret", "secret create"},
		{"create upstream", "upstream create"},
		{"cluster list", "cluster members"},
		{"cluster token revoke", "cluster token delete"},
		{"role create", "role grant"},
		{"role delete", "role revoke"},
		{"site add", "site create"},
		{"tag add", "tag create"},
		{"user add", "user create"},
	}
}

// addAliases adds a hidden copy of the command for each alias.
func addAliases(commands []*cli.Command) {
	for _, a := range aliases() {
		words := strings.Fields(a.form)
		last := len(words) - 1
		command := aliasOf(commandAt(commands, strings.Fields(a.command)...), a.command)
		command.Name = words[last]
		parent := commandAt(commands, words[:last]...)
		command.Hidden = !parent.Hidden // the help of a hidden parent may list it
		parent.Subcommands = append(parent.Subcommands, command)
	}
}

// aliasOf copies the command with the given full name, and its subcommands.
func aliasOf(command *cli.Command, name string) *cli.Command {
	other := *command
	other.Usage = "the same as skerry " + name
	other.Flags = slices.Clone(command.Flags)
	other.Subcommands = nil
	for _, sub := range command.Subcommands {
		other.Subcommands = append(other.Subcommands, aliasOf(sub, name+" "+sub.Name))
	}
	return &other
}

// commandAt returns the command that words name, or nil.
func commandAt(commands []*cli.Command, words ...string) (command *cli.Command) {
	for _, word := range words {
		if command = named(commands, word); command == nil {
			return nil
		}
		commands = command.Subcommands
	}
	return command
}
