package cli

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/plain/human"
	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/meta"
)

func importCommand() *cli.Command {
	return &cli.Command{
		Name:      "import",
		Usage:     "copy images from other registries to this one",
		ArgsUsage: "IMAGE [REPOSITORY[:TAG]]",
		Description: "Copies an image with its platforms, signatures and referrers, for example quay.io/team/app:v1.\n" +
			"To copy several tags, name the repository and use --tags, --tag-regex or --semver. Without\n" +
			"REPOSITORY, the image goes to the repository that caches its source (see the Upstream object),\n" +
			"or else to one with the same name. After an interruption, run the command again to continue.\n" +
			"To keep images up to date, list them in the Upstream object instead.\n\n" +
			"A * in IMAGE selects all matching repositories in the registry's catalog, with all their tags.\n" +
			"REPOSITORY is then their new prefix. A second run copies only the changes:\n" +
			"   skerry import 'harbor.example/team/*' 'team/*' --dry-run",
		Flags: connectFlags(outputFlag(),
			&cli.BoolFlag{Name: "dry-run", Usage: "show the images and the size of the download, and copy nothing"},
			&cli.StringSliceFlag{Name: "tags", Usage: "copy tags that match `PATTERN`, for example 'v1.*' (repeatable)"},
			&cli.StringFlag{Name: "tag-regex", Usage: "copy tags that match the regular `EXPRESSION` completely"},
			&cli.StringFlag{Name: "semver", Usage: "copy tags with a version in `RANGE`, for example '>=1.2 <2'"},
			&cli.StringSliceFlag{
				Name: "platform", Usage: "copy only `OS/ARCH`, for example linux/arm64 (repeatable; default: all)",
			},
			&cli.StringFlag{
				Name: "import-mode", Value: "PreserveOriginal",
				Usage: "copy all platforms (PreserveOriginal) or let the tag name the image of one platform (Legacy); `MODE` " +
					"is one of these",
			},
		),
		Action: importImages,
	}
}

func importImages(c *cli.Context) error {
	if c.NArg() < 1 || c.NArg() > 2 {
		return usagef("specify an image, and optionally a target repository")
	}
	if _, tag, _, _ := remote.Cut(c.Args().First()); strings.ContainsAny(tag, "*?[") {
		return usagef("a tag cannot be a pattern: specify the repository, and select tags with --tags 'v1.*'")
	}
	client, err := connect(c)
	if err != nil {
		return err
	}
	repo, tag, _ := strings.Cut(c.Args().Get(1), ":")
	q := api.ImportRequest{
		Source: c.Args().First(), Repository: meta.RepoName(repo), Tag: meta.Tag(tag),
		Platforms: c.StringSlice("platform"), Mode: c.String("import-mode"), DryRun: c.Bool("dry-run"),
	}
	q.Filter.Tags = c.StringSlice("tags")
	q.Filter.TagRegex = c.String("tag-regex")
	q.Filter.Semver = c.String("semver")
	m := newMeter(c, "import")
	r, err := client.Import(c.Context, q, func(p api.ImportReport) { m.show(p.Bytes, p.TotalBytes) })
	if err != nil {
		return m.broken(err)
	}
	m.end()
	if len(r.Also) > 0 {
		_, _ = fmt.Fprintf(c.App.ErrWriter, "Other registries also have an image with this name: %s\n",
			strings.Join(r.Also, ", "))
	}
	err = show(c, r, func(w io.Writer) {
		if q.IsPattern() {
			printImportedRepositories(w, r.Images)
		} else {
			row(w, "REPOSITORY", "TAG", "DIGEST")
			for _, i := range r.Images {
				row(w, i.Repository, i.Tag, i.Digest)
			}
		}
		size := human.Size(r.Bytes) + " transferred"
		if q.DryRun {
			size = human.Size(r.TotalBytes) + " to transfer (dry run)"
		}
		row(w, count(len(r.Images), "image")+", "+size)
	})
	printNotes(c, r.Notes)
	return errors.Join(err, notCarried(c, r.Lacking))
}

// printImportedRepositories prints the number of tags for each repository.
func printImportedRepositories(w io.Writer, images []api.ImportedImage) {
	tags := map[meta.RepoName]int{}
	for _, i := range images {
		tags[i.Repository]++
	}
	row(w, "REPOSITORY", "TAGS")
	for _, repo := range slices.Sorted(maps.Keys(tags)) {
		row(w, repo, tags[repo])
	}
}

// notCarried lists on standard error the requested images that were left out. It returns errFound if there are any.
func notCarried(c *cli.Context, all []string) error {
	for _, why := range all {
		_, _ = fmt.Fprintf(c.App.ErrWriter, "Left out: %s\n", why)
	}
	if len(all) > 0 {
		return errFound
	}
	return nil
}

// printNotes prints messages that do not change the exit code on standard error.
func printNotes(c *cli.Context, notes []string) {
	for _, note := range notes {
		_, _ = fmt.Fprintf(c.App.ErrWriter, "Note: %s\n", note)
	}
}
