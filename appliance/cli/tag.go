package cli

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/api/outcome"
	"skerry.dev/skerry/appliance/cli/cmdutil"
	"skerry.dev/skerry/appliance/oci/naming"
	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/appliance/plain/human"
	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/meta"
)

func tagCommand() *cli.Command {
	return &cli.Command{
		Name:  "tag",
		Usage: "set tags, show their history, and protect them from changes",
		Subcommands: []*cli.Command{
			tagListCommand(),
			showCommand(),
			tagAddCommand(),
			tagDeleteCommand(),
			tagRevertCommand(),
			{
				Name: "history", Usage: "list the images that a tag named, newest first", ArgsUsage: "REPOSITORY:TAG",
				Flags: cmdutil.ConnectFlags(cmdutil.OutputFlag()), Action: tagHistory,
				BashComplete: completeImages(repositoriesAndTags),
			},
			{
				Name: "rules", Usage: "list the rules for immutable tags", ArgsUsage: " ",
				Flags: cmdutil.ConnectFlags(cmdutil.OutputFlag()), Action: tagRules,
			},
			{
				Name: "protect", Usage: "make matching tags immutable", ArgsUsage: "REPOSITORIES TAGS",
				Description: "Patterns match entire names. * matches any characters, ? matches one character.\n" +
					"   skerry tag protect 'prod/*' 'v*' --except '*-rc*'",
				Flags: cmdutil.ConnectFlags(
					&cli.StringFlag{Name: "except", Usage: "do not protect tags that match `PATTERN`"},
				), Action: tagProtect,
			},
			{
				Name: "unprotect", Usage: "delete the rule with these patterns", ArgsUsage: "REPOSITORIES TAGS",
				Flags: cmdutil.ConnectFlags(), Action: tagUnprotect,
			},
		},
	}
}

func tagHistory(c *cli.Context) error {
	args, err := cmdutil.WantArgs(c, "REPOSITORY:TAG")
	if err != nil {
		return err
	}
	repo, tag, _, err := remote.Cut(args[0])
	if err != nil || tag == "" {
		return cmdutil.Usagef("%q: expected REPOSITORY:TAG", args[0])
	}
	client, err := cmdutil.Connect(c)
	if err != nil {
		return err
	}
	history, err := client.History(c.Context, repo, tag)
	if err != nil {
		return cmdutil.NameNotFound(err, "tag", repo+":"+tag, plain.Command("ls", repo))
	}
	return cmdutil.Show(c, history, func(w io.Writer) {
		cmdutil.Row(w, "GENERATION", "CHANGE", "DIGEST", "WHEN", "WHO")
		for _, e := range history {
			cmdutil.Row(w, e.Generation, e.Change, e.Digest, human.Time(e.Time), e.Actor)
		}
	})
}

func tagRules(c *cli.Context) error {
	client, err := cmdutil.Connect(c)
	if err != nil {
		return err
	}
	rules, err := client.TagRules(c.Context)
	if err != nil {
		return err
	}
	return cmdutil.Show(c, rules, func(w io.Writer) {
		cmdutil.Row(w, "REPOSITORIES", "TAGS", "EXCEPT")
		for _, r := range rules {
			cmdutil.Row(w, r.Repositories, r.Tags, r.Except)
		}
	})
}

func tagProtect(c *cli.Context) error {
	args, err := cmdutil.WantArgs(c, "REPOSITORIES", "TAGS")
	if err != nil {
		return err
	}
	if err := naming.CheckTagRule(args[0], args[1], c.String("except")); err != nil {
		return cmdutil.Usagef("%v", err)
	}
	err = changeRules(c, func(rules []meta.TagRule, repos, tags string) ([]meta.TagRule, error) {
		rules = slices.DeleteFunc(rules, sameRule(repos, tags))
		return append(rules, meta.TagRule{Repositories: repos, Tags: tags, Except: c.String("except")}), nil
	})
	if err := cmdutil.Succeeded(c, err, "Protected the tags %s in %s.", args[1], args[0]); err != nil {
		return err
	}
	return noteUnmatched(c, args[0])
}

// noteUnmatched prints a note if a pattern matches no repository yet, unless the registry has warned about that.
func noteUnmatched(c *cli.Context, pattern string) error {
	if slices.ContainsFunc(outcome.Warnings(c.Context), func(w string) bool { return strings.Contains(w, pattern+"/*") }) {
		return nil
	}
	client, err := cmdutil.Connect(c)
	if err != nil {
		return err
	}
	found, err := client.Repositories(c.Context, api.RepositoriesQuery{Filter: api.Filter{Match: pattern, Limit: 1}})
	if err != nil || len(found.Items) > 0 {
		return nil //nolint:nilerr // the rule is in force, even if the repositories cannot be listed
	}
	_, err = fmt.Fprintln(c.App.ErrWriter, "No repository matches "+pattern+" yet.")
	return err
}

func tagUnprotect(c *cli.Context) error {
	err := changeRules(c, func(rules []meta.TagRule, repos, tags string) ([]meta.TagRule, error) {
		rest := slices.DeleteFunc(slices.Clone(rules), sameRule(repos, tags))
		if len(rest) == len(rules) {
			return nil, fmt.Errorf("there is no rule for %s %s: see skerry tag rules", repos, tags)
		}
		return rest, nil
	})
	return cmdutil.Succeeded(c, err, "Removed the rule for the tags %s in %s.", c.Args().Get(1), c.Args().First())
}

func sameRule(repos, tags string) func(meta.TagRule) bool {
	return func(r meta.TagRule) bool { return r.Repositories == repos && r.Tags == tags }
}

func changeRules(c *cli.Context, change func(rules []meta.TagRule, repos, tags string) ([]meta.TagRule, error)) error {
	args, err := cmdutil.WantArgs(c, "REPOSITORIES", "TAGS")
	if err != nil {
		return err
	}
	client, err := cmdutil.Connect(c)
	if err != nil {
		return err
	}
	return client.ChangeTagRules(c.Context, func(rules []meta.TagRule) ([]meta.TagRule, error) {
		return change(rules, args[0], args[1])
	})
}

func deletedCommand() *cli.Command {
	return &cli.Command{
		Name:      "deleted",
		Usage:     "list deleted tags and manifests that can be restored",
		ArgsUsage: "[REPOSITORY]",
		Description: "Without REPOSITORY, lists all repositories. Give a name from the first column to skerry\n" +
			"undelete. A restored manifest gets its tags back. After the time in GONE, it cannot be\n" +
			"restored.",
		Flags:        cmdutil.ConnectFlags(cmdutil.OutputFlag()),
		Action:       listDeleted,
		BashComplete: completeImages(repositoriesOnly),
	}
}

func listDeleted(c *cli.Context) error {
	if c.NArg() > 1 {
		return cmdutil.Usagef("%s needs one repository, or none for all", c.Command.FullName())
	}
	client, err := cmdutil.Connect(c)
	if err != nil {
		return err
	}
	deleted, err := client.Deleted(c.Context, c.Args().First())
	if err != nil {
		return fmt.Errorf("list deleted tags of %s: %w", cmp.Or(c.Args().First(), "all repositories"), err)
	}
	return cmdutil.Show(c, deleted, func(w io.Writer) {
		cmdutil.Row(w, "NAME", "TAGS", "DELETED", "BY", "WHY", "GONE")
		for _, d := range deleted {
			cmdutil.Row(w, deletedName(d), joinTags(d.Tags), human.Time(d.Time), d.Actor, d.Reason, human.Time(d.Until))
		}
	})
}

// deletedName returns the name of a deleted tag or manifest in the form that skerry undelete accepts.
func deletedName(d meta.Deleted) string {
	if d.Tag != "" {
		return string(d.Repo) + ":" + string(d.Tag)
	}
	return string(d.Repo) + "@" + d.Digest.String()
}

func joinTags(tags []meta.Tag) string {
	var b strings.Builder
	for i, t := range tags {
		if i > 0 {
			b.WriteByte(',')
		}
		b.WriteString(string(t))
	}
	return b.String()
}
