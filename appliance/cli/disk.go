package cli

import (
	"fmt"
	"io"

	"github.com/urfave/cli/v2"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/cli/cmdutil"
	"skerry.dev/skerry/appliance/plain/human"
)

func diskCommand() *cli.Command {
	return &cli.Command{
		Name:      "disk",
		Usage:     "show what fills the disk, and how to free space",
		ArgsUsage: " ",
		Description: "FREES is how much space becomes free if you delete the entire repository. It is less than SIZE if\n" +
			"other repositories share some of its layers, or if only an upstream has them.\n\n" +
			"The registry writes nothing to DATA/storage while the disk with its blobs is missing there. If that\n" +
			"disk is lost, mount a new one, and run this command with --accept on the same machine. The same\n" +
			"applies to a bucket that has none of the blobs.",
		Flags: cmdutil.ConnectFlags(
			&cli.IntFlag{Name: "limit", Aliases: []string{"n"}, Value: 10, Usage: "list the `N` largest repositories"},
			&cli.BoolFlag{Name: "accept", Usage: "continue with the disk at DATA/storage or the bucket, even if it is empty"},
			&cli.BoolFlag{Name: "yes", Aliases: []string{"y"}, Usage: "with --accept: do not ask"},
			cmdutil.OutputFlag(),
		),
		Action: disk,
	}
}

// diskReport is what skerry disk prints as JSON.
type diskReport struct {
	api.DiskUsage
	Largest []api.Repository `json:"largest"`
}

func disk(c *cli.Context) error {
	if c.Bool("accept") {
		return acceptDisk(c)
	}
	n := c.Int("limit")
	if n < 1 || n > api.PageMax {
		return cmdutil.Usagef("--limit %d: expected a number from 1 to %d", n, api.PageMax)
	}
	client, err := cmdutil.Connect(c)
	if err != nil {
		return err
	}
	u, err := client.DiskUsage(c.Context)
	if err != nil {
		return err
	}
	largest, err := client.Repositories(c.Context, api.RepositoriesQuery{Sort: api.BySize, Limit: n})
	if err != nil {
		return err
	}
	return cmdutil.Show(c, diskReport{u, largest.Items}, func(w io.Writer) {
		diskUsageRows(w, u)
		cleanupNotes(w, u)
		if len(largest.Items) == 0 {
			return
		}
		cmdutil.Row(w)
		cmdutil.Row(w, "REPOSITORY", "SIZE", "FREES")
		for _, r := range largest.Items {
			cmdutil.Row(w, r.Name, human.Size(r.Bytes), human.Size(r.FreedBytes))
		}
	})
}

// A diskRow is a row of the table of skerry disk. remedy explains the row, or how to free its space.
type diskRow struct {
	name   string
	bytes  int64
	remedy string
	always bool // print the row even if bytes is 0
}

// diskImageRows returns the rows of the images, each with the step that frees its space.
func diskImageRows(u api.DiskUsage) []diskRow {
	const (
		cached  = "evicted from a full disk, if the upstream still has them"
		deleted = "skerry gc --now frees them; they cannot be restored then"
	)
	c := u.Cleanup
	if c == nil {
		return []diskRow{
			{"Images", u.Images.Live, "with and without a tag", true},
			{"Cached images", u.Images.Cached, cached, false},
			{"Deleted images", u.Images.Deleted, deleted, true},
		}
	}
	pruner := "off"
	if c.Pruner.Active {
		pruner = "on"
	}
	return []diskRow{
		{"Needed images", c.Needed, "for pods, rollouts, mirrors, releases, catalogs or scans", false},
		{"Tagged images", c.Tagged, "skerry rm or a retention policy deletes them", true},
		{"Added by digest", c.Held, "loaded or imported; skerry prune --held deletes them", false},
		{"Cached images", c.Cached, cached, false},
		{"Pulled by digest", c.Pulled, "untagged, but in use; skerry rm NAME@DIGEST deletes one", false},
		{"Untagged images", c.Untagged, "skerry prune deletes old ones; the pruner is " + pruner, true},
		{"Deleted images", c.Deleted, deleted, true},
	}
}

// cleanupNotes prints the steps and the rules of pruning, if there are untagged images.
func cleanupNotes(w io.Writer, u api.DiskUsage) {
	if u.CleanupError != "" {
		cmdutil.Row(w)
		cmdutil.Row(w, "The size of untagged and needed images is unknown: "+u.CleanupError)
	}
	c := u.Cleanup
	if c == nil || c.Untagged+c.Held == 0 {
		return
	}
	cmdutil.Row(w)
	cmdutil.Row(w, api.PulledImagesStay)
	cmdutil.Row(w, c.Pruner.Keeps())
	cmdutil.Row(w, "To see what it deletes now, run: skerry prune --dry-run")
	cmdutil.Row(w, "To keep less, add --keep-tag-revisions and --keep-younger-than.")
	if !c.Pruner.Active {
		cmdutil.Row(w, "To prune regularly, run: skerry prune --enable")
	}
}

func diskUsageRows(w io.Writer, u api.DiskUsage) {
	rows := diskImageRows(u)
	if !u.ImagesHere {
		cmdutil.Row(w, "THE REGISTRY", "SIZE")
		printRows(w, rows)
		cmdutil.Row(w)
		rows = nil
	}
	cmdutil.Row(w, "DISK OF "+u.Node, "SIZE")
	printRows(w, append(rows,
		diskRow{"Blob replicas", u.Blobs, "for images of this registry", false},
		diskRow{"Uploads", u.Uploads, "skerry gc --now frees interrupted ones", false},
		diskRow{"Quarantine", u.Quarantine, "corrupt blobs, kept for the time in scrub-period", false},
		diskRow{"Metadata", u.Metadata, "repositories, manifests, tags and users", true},
		diskRow{"Log", u.Log, "the latest changes, in files of a fixed size", true},
		diskRow{"Scans", u.Scans, "database and results; skerry scanner delete frees them, but ends any gate", false},
		diskRow{"Reserve", u.Reserve, "released when the disk is full", !u.FreeUnknown},
		diskRow{"Other files", u.Other, "not part of this registry", !u.FreeUnknown},
		diskRow{"Free", u.Free, fmt.Sprintf("of %s", human.Size(u.Total)), !u.FreeUnknown},
	))
	if u.FreeUnknown {
		cmdutil.Row(w, "Free", api.Unmeasured)
	}
	if u.Problem != "" && u.Inodes > 0 {
		cmdutil.Row(w, "Free inodes", u.FreeInodes, fmt.Sprintf("of %d", u.Inodes))
	}
	if u.Problem != "" {
		cmdutil.Row(w, "Problem", "", u.Problem)
	}
}

func printRows(w io.Writer, rows []diskRow) {
	for _, r := range rows {
		if r.always || r.bytes > 0 {
			cmdutil.Row(w, r.name, human.Size(r.bytes), r.remedy)
		}
	}
}
