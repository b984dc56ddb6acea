package cli

import (
	"os"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"skerry.dev/skerry/appliance/cli/cmdutil"
)

// This file rejects the empty values that a script passes for a variable that is not set (ADR 264). Other flags and
// variables may be empty, because wrappers and container tools pass optional values like that.

// checkEmptyValues returns a usage error if an empty flag or variable would remove a check, or select another target.
func checkEmptyValues(c *cli.Context, given givenFlags) error {
	command := commandPath(c)
	if err := checkEmptyFlags(c, command, given); err != nil {
		return err
	}

	// A reload runs in units and containers, with the environment of skerry serve.
	if cmdutil.UsesContext(c.Command) && command != "reload" && !given.namesRegistry(command, "") {
		if err := checkVariable("SKERRY_SERVER", otherRegistry); err != nil {
			return err
		}
	}

	if slices.Contains([]string{"bundle load", "bundle diff", "bundle verify"}, command) && !given.has("key") {
		return checkVariable("SKERRY_BUNDLE_KEY", withoutKey)
	}
	return nil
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

func isEmpty(value string) bool { return strings.TrimSpace(value) == "" }

func checkEmptyFlags(c *cli.Context, command string, given givenFlags) error {
	for i, f := range given {
		keepsOnlyLast := hasOneValue(cmdutil.FlagIn(c.Command.Flags, "--"+f.Name)) && f.Name != "file"
		overridden := keepsOnlyLast && given[i+1:].has(f.Name)
		if !isEmpty(f.Value) || overridden {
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

// effectOfEmpty returns the harm that an empty value of a flag does. It returns "" if the command decides about it.
func effectOfEmpty(flag string) string {
	switch flag {
	case "server", "context":
		return otherRegistry
	case "key", "base-key":
		return withoutKey
	case "fingerprint":
		return "nothing would be checked"
	case "secret-name":
		return "the events would not be signed"
	case "semver", "tag-regex":
		return "it would exclude no tag"
	case "namespace", "repository", "file":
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

func checkVariable(name, effect string) error {
	if value, set := os.LookupEnv(name); set && value == "" {
		return cmdutil.Usagef("%s is empty, so %s; if you want that, unset the variable", name, effect)
	}
	return nil
}
