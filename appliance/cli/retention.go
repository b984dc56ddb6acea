package cli

import (
	"fmt"
	"io"

	"github.com/urfave/cli/v2"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/cli/cmdutil"
	"skerry.dev/skerry/appliance/plain/human"
)

// retain runs the rules of the RetentionPolicy objects.
func retain(c *cli.Context) error {
	for _, other := range []string{"keep-tag-revisions", "keep-younger-than", "held"} {
		if c.IsSet(other) {
			return cmdutil.Usagef("--retention uses only the rules of the RetentionPolicy objects; leave out --%s", other)
		}
	}
	client, err := cmdutil.Connect(c)
	if err != nil {
		return err
	}
	q := api.RetentionRequest{DryRun: c.Bool("dry-run"), ConfirmUpgrade: c.Bool("confirm-upgrade")}
	r, err := client.Retain(c.Context, q)
	if err != nil {
		return err
	}
	return cmdutil.Show(c, r, func(w io.Writer) {
		retentionRows(w, r)
		if r.Warning != "" {
			cmdutil.Row(w, "Warning: "+r.Warning)
		}
		if r.Hint != "" {
			cmdutil.Row(w, r.Hint)
		}
	})
}

func retentionRows(w io.Writer, r api.RetentionReport) {
	if len(r.Images) == 0 {
		cmdutil.Row(w, "No rule of a RetentionPolicy matches a tag, so no tag is deleted.")
		return
	}
	deleted := "deleted"
	frees := "This frees "
	count := "Deleted %d of %d tags that a rule matches."
	if r.DryRun {
		deleted = "would delete"
		frees = "This would free "
		count = "Would delete %d of %d tags that a rule matches."
	}
	var table imageTable
	for _, t := range r.Images {
		result := "stays"
		if t.Delete {
			result = deleted
		}
		table.add(t.Denied, string(t.Repository)+":"+string(t.Tag), result, t.Rule, t.Reason)
	}
	table.print(w, "IMAGE", "RESULT", "RULE", "WHY")
	cmdutil.Row(w, fmt.Sprintf(count, r.Deleted, len(r.Images)))
	cmdutil.Row(w, r.DescribeImages())
	if r.Deleted == 0 {
		return
	}
	until := r.Until.Local().Format(untilFormat)
	if r.FreedBytes > 0 {
		cmdutil.Row(w, frees+human.Size(r.FreedBytes)+" at the first garbage collection after "+until+".")
	} else {
		cmdutil.Row(w, frees+"no disk space, because other tags or images need the same layers.")
	}
	if !r.DryRun {
		cmdutil.Row(w, "Until "+until+", skerry undelete restores the tags.")
	}
}
