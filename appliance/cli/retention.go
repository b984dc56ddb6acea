package cli

import (
	"fmt"
	"io"

	"github.com/urfave/cli/v2"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/plain/human"
)

// retain runs the rules of the RetentionPolicy objects.
func retain(c *cli.Context) error {
	for _, other := range []string{"keep-tag-revisions", "keep-younger-than", "held"} {
		if c.IsSet(other) {
			return usagef("--retention uses only the rules of the RetentionPolicy objects; leave out --%s", other)
		}
	}
	client, err := connect(c)
	if err != nil {
		return err
	}
	r, err := client.Retain(c.Context, api.RetentionRequest{DryRun: c.Bool("dry-run")})
	if err != nil {
		return err
	}
	return show(c, r, func(w io.Writer) { retentionRows(w, r) })
}

func retentionRows(w io.Writer, r api.RetentionReport) {
	if len(r.Images) == 0 {
		row(w, "No rule of a RetentionPolicy matches a tag, so no tag is deleted.")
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
	row(w, "IMAGE", "RESULT", "RULE", "WHY")
	for _, t := range r.Images {
		result := "stays"
		if t.Delete {
			result = deleted
		}
		row(w, string(t.Repository)+":"+string(t.Tag), result, t.Rule, t.Reason)
	}
	row(w, fmt.Sprintf(count, r.Deleted, len(r.Images)))
	if r.Deleted == 0 {
		return
	}
	until := r.Until.Local().Format(untilFormat)
	if r.FreedBytes > 0 {
		row(w, frees+human.Size(r.FreedBytes)+" at the first garbage collection after "+until+".")
	} else {
		row(w, frees+"no disk space, because other tags or images need the same layers.")
	}
	if !r.DryRun {
		row(w, "Until "+until+", skerry undelete restores the tags.")
	}
}
