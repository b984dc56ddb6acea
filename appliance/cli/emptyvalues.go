package cli

import (
	"cmp"
	"os"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"skerry.dev/skerry/appliance/cli/cmdutil"
)

// This file rejects the empty values that a script passes for a variable that is not set (ADR 264). It rejects only
// those that remove a check, widen a selection or select another target.

// checkEmptyValues returns a usage error if a flag, an argument or an environment variable has such a value.
func checkEmptyValues(c *cli.Context, given givenFlags) error {
	command := commandPath(c)
	if err := checkEmptyArguments(c, command); err != nil {
		return err
	}

	// These commands run in units and containers, and read the settings as skerry serve does.
	if strings.HasPrefix(command, "config ") {
		return checkEmptyFlags(c, command, slices.DeleteFunc(slices.Clone(given), isSetting))
	}
	if command == "reload" {
		return checkEmptyFlags(c, command, given)
	}

	return cmp.Or(checkEmptyFlags(c, command, given), checkRegistryVariables(c, command, given),
		checkKeyVariables(c, command, given))
}

// commandPath returns the name of the command without that of the program, such as "bundle load".
func commandPath(c *cli.Context) string {
	var words []string
	for _, level := range c.Lineage() {
		if level.Command != nil {
			words = slices.Insert(words, 0, level.Command.Name)
		}
	}
	return strings.Join(words[1:], " ")
}

// isSetting reports whether a flag of skerry config is a setting of the registry.
func isSetting(f cmdutil.GivenFlag) bool { return f.Name != "config" }

func isEmpty(value string) bool { return strings.TrimSpace(value) == "" }

// checkEmptyArguments checks the commands in which an optional argument selects the target. [cmdutil.WantArgs] checks
// the required arguments.
func checkEmptyArguments(c *cli.Context, command string) error {
	selectsTarget := slices.Contains([]string{"import", "download", "logout", "config validate"}, command)
	if selectsTarget && slices.ContainsFunc(c.Args().Slice(), isEmpty) {
		return cmdutil.Usagef("an argument is empty; for its default, leave it out")
	}
	return nil
}

func checkEmptyFlags(c *cli.Context, command string, given givenFlags) error {
	for i, f := range given {
		keepsOnlyLast := hasOneValue(cmdutil.FlagIn(c.Command.Flags, "--"+f.Name)) && f.Name != "file"
		overridden := keepsOnlyLast && given[i+1:].has(f.Name)
		limitsDates := command == "activity" && (f.Name == "from" || f.Name == "to") // elsewhere these select a target
		if !isEmpty(f.Value) || overridden || limitsDates {
			continue
		}
		if slices.Contains(registryFlags(command), f.Name) && given.namesRegistry(command, f.Name) {
			continue
		}

		if effect := effectOfEmpty(f.Name); effect != "" {
			return cmdutil.Usagef("--%s is empty, so %s; if you want that, leave out the flag", f.Name, effect)
		}
	}
	return nil
}

const (
	otherRegistry = "the command might use another registry"
	withoutKey    = "the command would run without that key"
)

// effectOfEmpty returns the harm that an empty value of a flag does. It returns "" if the value is harmless.
func effectOfEmpty(flag string) string {
	switch flag {
	case "server", "context", "data", "config", "registry", "from-harbor":
		return otherRegistry
	case "key", "base-key", "release-key", "recipient":
		return withoutKey
	case "fingerprint", "fail-on":
		return "nothing would be checked"
	case "secret-name":
		return "the events would not be signed"
	case "semver", "tag-regex", "tags":
		return "it would exclude no tag"
	case "repositories", "events", "platform", "upstream", "groups-base-dn", "groups-filter", "older-than",
		"not-pulled", "larger-than":
		return "the command might select too much"
	case "expires", "for", "rate", "keep-pushed-within", "keep-pulled-within", "keep-younger-than":
		return "that limit would not apply"
	case "namespace", "repository", "name", "from", "to", "file", "root", "host", "graph", "signatures", "report",
		"label", "time-zone", "ldap":
		return "the command would run without it"
	}
	return ""
}

// registryFlags returns the flags that select the registry of a command.
func registryFlags(command string) []string {
	flags := []string{"server", "context", "data", "from-harbor"}
	if strings.HasPrefix(command, "bundle ") { // in skerry upstream create, the flag names the upstream
		flags = append(flags, "registry")
	}
	return flags
}

// namesRegistry reports whether a flag other than except selects the registry.
func (g givenFlags) namesRegistry(command, except string) bool {
	return slices.ContainsFunc(g, func(f cmdutil.GivenFlag) bool {
		return f.Name != except && !isEmpty(f.Value) && slices.Contains(registryFlags(command), f.Name)
	})
}

// checkRegistryVariables rejects an empty variable that would select the registry if it had a value.
func checkRegistryVariables(c *cli.Context, command string, given givenFlags) error {
	if given.namesRegistry(command, "") {
		return nil
	}

	usesContext := cmdutil.UsesContext(c.Command)
	if usesContext && os.Getenv("SKERRY_SERVER") == "" && os.Getenv("SKERRY_DATA") == "" {
		if err := checkVariable("SKERRY_CONTEXTS", otherRegistry); err != nil { // the file with the current context
			return err
		}
	}

	var variables []string // in the order of their precedence
	if usesContext {
		variables = append(variables, "SKERRY_SERVER", "SKERRY_CONTEXT")
	}
	// An empty SKERRY_DATA is the way to reach the current context of a named file from a shell that has set it.
	namesContexts := usesContext && os.Getenv("SKERRY_CONTEXTS") != ""
	// A container's health check has the environment of skerry serve, for which an empty variable is not set.
	isHealthCheck := command == "status"
	if cmdutil.FlagIn(c.Command.Flags, "--data") != nil && !namesContexts && !isHealthCheck {
		variables = append(variables, "SKERRY_DATA", "SKERRY_CONFIG")
	}

	for _, name := range variables {
		if os.Getenv(name) != "" {
			return nil
		}
		if err := checkVariable(name, otherRegistry); err != nil {
			return err
		}
	}
	return nil
}

// checkKeyVariables rejects an empty variable for a key, unless a flag gives the key.
func checkKeyVariables(c *cli.Context, command string, given givenFlags) error {
	verifiesBundle := slices.Contains([]string{"bundle load", "bundle diff", "bundle verify"}, command)
	createsBackup := command == "backup create" ||
		command == "backup" && !slices.ContainsFunc([]string{"init", "list", "check"}, c.Bool)
	switch {
	case verifiesBundle && !given.has("key"):
		return checkVariable("SKERRY_BUNDLE_KEY", withoutKey)
	case createsBackup && !given.has("recipient"):
		return checkVariable("SKERRY_BACKUP_RECIPIENTS", "the backup might not be encrypted")
	}
	return nil
}

func checkVariable(name, effect string) error {
	if value, set := os.LookupEnv(name); set && value == "" {
		return cmdutil.Usagef("%s is empty, so %s; if you want that, unset the variable", name, effect)
	}
	return nil
}
