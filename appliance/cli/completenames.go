package cli

import (
	"context"
	"fmt"
	"os"
	"strings"

	"github.com/urfave/cli/v2"

	"skerry.dev/skerry/appliance/access"
	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/cli/cmdutil"
	"skerry.dev/skerry/appliance/daemon/settings"
	"skerry.dev/skerry/kube/resource"
)

// A nameLister fetches names from the registry, for example the names of accounts.
type nameLister func(context.Context, *api.Client) ([]string, error)

// completeNames returns a completion function that prints the names from list. The function prints nothing if the
// registry does not answer.
func completeNames(list nameLister) cli.BashCompleteFunc {
	return func(c *cli.Context) {
		client, err := cmdutil.Connect(c)
		if err != nil {
			return
		}
		ctx, cancel := context.WithTimeout(c.Context, completionPatience)
		defer cancel()
		if names, err := list(ctx, client); err == nil {
			printWords(c, names)
		}
	}
}

// completeWords returns a completion function that prints words. It leaves out words that a shell would expand.
func completeWords(words ...string) cli.BashCompleteFunc {
	return func(c *cli.Context) { printWords(c, words) }
}

// completeObjects returns a completion function for commands that take KIND NAME or KIND/NAME. more are words that can
// stand in the place of KIND.
func completeObjects(more ...string) cli.BashCompleteFunc {
	return func(c *cli.Context) {
		kind, _, joined := strings.Cut(os.Getenv(completionWord), "/")
		before := kind + "/"
		switch {
		case c.NArg() > 0 && !strings.Contains(c.Args().First(), "/"):
			kind, before = c.Args().First(), ""
		case !joined:
			printWords(c, append(kinds(), more...))
			return
		}
		completeKind(kind, before)(c)
	}
}

// completeKind returns a completion function that prints the names of the objects of a kind, each after before.
func completeKind(kind, before string) cli.BashCompleteFunc {
	return func(c *cli.Context) {
		k, err := resource.FindKind(kind)
		if err != nil {
			return
		}
		completeNames(func(ctx context.Context, client *api.Client) ([]string, error) {
			docs, err := client.Objects(ctx, k)
			if err != nil {
				return nil, err
			}
			all, _, err := tableOf[summary](c, docs)
			return namesOf(all, func(s summary) string { return before + s.name(k) }), err
		})(c)
	}
}

func printWords(c *cli.Context, words []string) {
	for _, w := range words {
		if !strings.ContainsAny(w, " \t\n\\'\"`$&|;<>()*?[]{}~#!") {
			_, _ = fmt.Fprintln(c.App.Writer, w)
		}
	}
}

// completeFlags adds the completion of flags and their values to commands and their subcommands. group is the name of
// the parent command, or "" at the top level.
func completeFlags(group string, commands []*cli.Command) {
	for _, command := range commands {
		completeFlags(command.Name, command.Subcommands)
		if needsLinux(command) {
			command.BashComplete = completeWords()
			continue
		}

		arguments, one := command.BashComplete, onlyOne(command.ArgsUsage)
		if arguments == nil {
			arguments = cli.DefaultCompleteWithFlags(command)
			one = false
		}
		command.BashComplete = func(c *cli.Context) {
			flag := os.Args[len(os.Args)-2]
			word, whole := os.LookupEnv(completionWord) // zsh does not set it for the beginning of a flag
			switch {
			case strings.HasPrefix(flag, "-") && (!whole || strings.HasPrefix(word, "-")):
				cli.DefaultCompleteWithFlags(&cli.Command{Flags: offeredFlags(command), Subcommands: command.Subcommands})(c)
			case strings.HasPrefix(flag, "-") && takesValue(command.Flags, flag):
				flagValues(group, strings.TrimLeft(flag, "-"))(c)
			case c.NArg() == 0 || !one:
				arguments(c)
			}
		}
	}
}

// onlyOne reports whether a command with this ArgsUsage takes at most one argument.
func onlyOne(usage string) bool {
	return !strings.Contains(usage, "…") && !strings.Contains(usage, "...") &&
		!strings.Contains(strings.ReplaceAll(usage, " | ", "|"), " ")
}

// flagValues returns a completion function for the values of a flag.
func flagValues(group, flag string) cli.BashCompleteFunc {
	switch flag {
	case "output", "o":
		return completeWords("table", "wide", "json", "yaml")
	case "sort":
		return completeWords(string(api.ByName), string(api.BySize), string(api.ByPushed))
	case "context":
		return completeContexts
	case "role":
		return completeWords(roles()...)
	}
	switch group + " --" + flag {
	case "role --user":
		return completeNames(accounts)
	case "role --token":
		return completeNames(tokens)
	}
	v := settings.Defaults()
	for _, s := range settings.Table(&v) {
		if s.Key == flag {
			return completeWords(s.Value.Choices()...)
		}
	}
	return completeWords() // the shell then completes files
}

// completeContexts completes the names of contexts.
func completeContexts(c *cli.Context) {
	all, err := cmdutil.ReadContexts()
	if err != nil {
		return
	}
	names := []string{cmdutil.LocalContext}
	for _, r := range all.Remotes {
		names = append(names, r.Name)
	}
	printWords(c, names)
}

func accounts(ctx context.Context, client *api.Client) ([]string, error) {
	all, err := client.Users(ctx)
	return namesOf(all, func(u api.User) string { return u.Name }), err
}

func tokens(ctx context.Context, client *api.Client) ([]string, error) {
	all, err := client.Tokens(ctx)
	return namesOf(all, func(t api.Token) string { return t.Name }), err
}

func nodes(ctx context.Context, client *api.Client) ([]string, error) {
	all, err := client.Members(ctx)
	return namesOf(all, func(m api.Member) string { return m.Name }), err
}

// restorable returns the names that skerry undelete accepts: deleted tags, and digests of deleted images without a tag.
func restorable(ctx context.Context, client *api.Client) (names []string, err error) {
	all, err := client.Deleted(ctx, "")
	for _, d := range all {
		for _, t := range d.Tags {
			names = append(names, string(d.Repo)+":"+string(t))
		}
		if len(d.Tags) == 0 {
			names = append(names, deletedName(d))
		}
	}
	return names, err
}

func roles() []string { return namesOf(access.Roles(), func(r access.Role) string { return r.Name }) }

func kinds() []string {
	return namesOf(resource.Kinds(), func(k resource.Kind) string { return k.Short })
}

func namesOf[T any](all []T, name func(T) string) []string {
	names := make([]string, len(all))
	for i, x := range all {
		names[i] = name(x)
	}
	return names
}
