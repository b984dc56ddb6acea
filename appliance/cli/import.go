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
	"skerry.dev/skerry/appliance/cli/cmdutil"
	"skerry.dev/skerry/appliance/oci/naming"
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
		Flags: cmdutil.ConnectFlags(cmdutil.OutputFlag(),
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
		return cmdutil.Usagef("specify an image, and optionally a target repository")
	}
	if _, tag, _, _ := remote.Cut(c.Args().First()); naming.TagPattern(tag).HasWildcards() {
		return cmdutil.Usagef("a tag cannot be a pattern: specify the repository, and select tags with --tags 'v1.*'")
	}
	client, err := cmdutil.Connect(c)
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
	m := cmdutil.NewMeter(c, "import")
	r, err := client.Import(c.Context, q, func(p api.ImportReport) {
		m.Show(p.Bytes, p.TotalBytes)
		if p.Waiting != "" {
			m.ShowWait(errors.New(p.Waiting), remote.NotablePause)
		}
	})
	if err != nil {
		err = m.Fail(err)
		_ = cmdutil.ReportLeftOut(c, r.Lacking) // err decides the exit code
		return err
	}
	m.End()
	if len(r.Also) > 0 {
		_, _ = fmt.Fprintf(c.App.ErrWriter, "Other registries also have an image with this name: %s\n",
			strings.Join(r.Also, ", "))
	}
	err = cmdutil.Show(c, r, func(w io.Writer) {
		if q.IsPattern() {
			printImportedRepositories(w, r.Images)
		} else {
			cmdutil.Row(w, "REPOSITORY", "TAG", "DIGEST")
			for _, i := range r.Images {
				cmdutil.Row(w, i.Repository, i.Tag, i.Digest)
			}
		}
		size := human.Size(r.Bytes) + " transferred"
		if q.DryRun {
			size = human.Size(r.TotalBytes) + " to transfer (dry run)"
		}
		cmdutil.Row(w, cmdutil.Count(len(r.Images), "image")+", "+size)
	})
	cmdutil.PrintNotes(c, r.Notes)
	return errors.Join(err, cmdutil.ReportLeftOut(c, r.Lacking))
}

// printImportedRepositories prints the number of tags for each repository.
func printImportedRepositories(w io.Writer, images []api.ImportedImage) {
	tags := map[meta.RepoName]int{}
	for _, i := range images {
		tags[i.Repository]++
	}
	cmdutil.Row(w, "REPOSITORY", "TAGS")
	for _, repo := range slices.Sorted(maps.Keys(tags)) {
		cmdutil.Row(w, repo, tags[repo])
	}
}
