package cli

import (
	"context"
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/cli/cmdutil"
	"skerry.dev/skerry/meta"
)

const (
	// completionWord is the environment variable with the beginning of the word that a shell completes.
	completionWord = "_SKERRY_WORD"
	// completionPatience is how long a completion waits for the registry.
	completionPatience = 2 * time.Second
)

// imageCompletion selects whether completeImages also completes tags.
type imageCompletion int

const (
	repositoriesOnly imageCompletion = iota
	repositoriesAndTags
)

// completeImages returns a completion function for commands that take repositories or images. It prints nothing if
// the registry does not answer.
func completeImages(names imageCompletion) cli.BashCompleteFunc {
	return func(c *cli.Context) {
		client, err := cmdutil.Connect(c)
		if err != nil {
			return
		}
		ctx, cancel := context.WithTimeout(c.Context, completionPatience)
		defer cancel()
		word := os.Getenv(completionWord)
		repo, tag, tagged := strings.Cut(word, ":")
		if !tagged {
			repo = completeRepositories(ctx, c, client, word, names)
		}
		if repo != "" && names == repositoriesAndTags {
			completeTags(ctx, c, client, repo, tag)
		}
	}
}

// completeRevision completes a tag and then one of its revisions.
func completeRevision(c *cli.Context) {
	switch c.NArg() {
	case 0:
		completeImages(repositoriesAndTags)(c)
	case 1:
		completeNames(func(ctx context.Context, client *api.Client) ([]string, error) {
			repo, tag, _ := strings.Cut(c.Args().First(), ":")
			history, err := client.History(ctx, repo, tag)
			return namesOf(history, func(e meta.TagEvent) string { return strconv.FormatInt(e.Generation, 10) }), err
		})(c)
	}
}

// completeRepositories prints the repositories that begin with word. If tags may follow and there is only one
// repository, it prints nothing and returns the repository.
func completeRepositories(
	ctx context.Context, c *cli.Context, client *api.Client, word string, names imageCompletion,
) (only string) {
	p, err := client.Repositories(ctx, api.RepositoriesQuery{Limit: api.PageMax, Prefix: word})
	if err != nil {
		return ""
	}
	if len(p.Items) == 1 && names == repositoriesAndTags {
		return string(p.Items[0].Name)
	}
	for _, r := range p.Items {
		// Print only valid names, because a shell would expand special characters in other names.
		if _, err := meta.ParseRepoName(string(r.Name)); err == nil {
			_, _ = fmt.Fprintln(c.App.Writer, r.Name)
		}
	}
	return ""
}

func completeTags(ctx context.Context, c *cli.Context, client *api.Client, repo, prefix string) {
	name, err := meta.ParseRepoName(repo)
	if err != nil {
		return
	}
	p, err := client.Tags(ctx, api.TagsQuery{Limit: api.PageMax, Repository: name, Prefix: prefix})
	if err != nil {
		return
	}
	for _, t := range p.Items {
		if _, err := meta.ParseTag(string(t.Tag)); err == nil {
			_, _ = fmt.Fprintln(c.App.Writer, string(name)+":"+string(t.Tag))
		}
	}
}
