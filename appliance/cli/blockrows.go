package cli

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/opencontainers/go-digest"
	"github.com/urfave/cli/v2"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/cli/cmdutil"
	"skerry.dev/skerry/appliance/plain/human"
	"skerry.dev/skerry/kube/resource"
)

const sitesUnknown = "the sites that have the image are unknown: "

// blockEffectRows shows what a block denies, and who uses it.
func blockEffectRows(c *cli.Context, w io.Writer, b api.Blocked) {
	cmdutil.Row(w, "Digest", b.Digest)
	for _, id := range b.ImageIDs {
		cmdutil.Row(w, "Image ID", id)
	}
	if len(b.Platforms) > 0 {
		cmdutil.Row(w)
		cmdutil.Row(w, "PLATFORM", "DIGEST")
	}
	for _, p := range b.Platforms {
		cmdutil.Row(w, cmp.Or(p.Platform, "unknown"), p.Digest)
	}
	if len(b.Affected) > 0 {
		cmdutil.Row(w)
		cmdutil.Row(w, "AFFECTED IMAGE", "DIGEST", "USE")
	}
	for _, i := range b.Affected {
		name := affectedName(c, i, b.Digest, "shares a platform")
		cmdutil.Row(w, name, shortDigest(c, i.Digest), cmp.Or(i.Use.Text(time.Now()), "not known"))
	}
	siteCopyRows(c, w, b.Sites)
	cmdutil.Row(w)
	for _, warning := range b.Warnings {
		cmdutil.Row(w, "warning: "+warning)
	}
	if b.SitesError != "" {
		cmdutil.Row(w, "warning: "+sitesUnknown+b.SitesError)
	}
}

// affectedName returns a text such as "prod/app:4.2,stable (deleted)". ifOther is the remark for an image with
// another digest than the sought one.
func affectedName(c *cli.Context, i api.AffectedImage, sought digest.Digest, ifOther string) string {
	const tagsMax = 3
	var tags []string
	for _, tag := range i.Tags {
		tags = append(tags, string(tag))
	}
	if len(tags) > tagsMax && !cmdutil.Untruncated(c) {
		tags = append(tags[:tagsMax], "…")
	}
	name := strings.TrimSuffix(string(i.Repository)+":"+strings.Join(tags, ","), ":")
	switch {
	case i.Absent:
		return name + " (deleted)"
	case i.Copy:
		return name + " (same image ID)"
	case i.Digest != sought:
		return name + " (" + ifOther + ")"
	}
	return name
}

func siteCopyRows(c *cli.Context, w io.Writer, all []api.SiteCopy) {
	if len(all) > 0 {
		cmdutil.Row(w)
		cmdutil.Row(w, "SITE", "IMAGE", "HAS IT", "STATE", "LAST REPORT")
	}
	for _, s := range all {
		has := "possibly"
		if s.Reported {
			has = "yes"
		}
		image := string(s.Repository) + "@" + shortDigest(c, s.Digest)
		cmdutil.Row(w, s.Site, image, has, stateWords(s.State), since(s.Seen))
	}
}

// blockResultRows shows what has changed, and what remains to be done (I16).
func blockResultRows(w io.Writer, b api.Blocked) {
	switch {
	case b.Result == api.ResultUnchanged:
		cmdutil.Row(w, b.Image+" is already blocked.")
	case b.DryRun:
		cmdutil.Row(w, "Would block "+b.Image+" in all repositories (dry run).")
	default:
		cmdutil.Row(w, "Blocked "+b.Image+" in all repositories. Machines that have pulled it can still run it.")
		cmdutil.Row(w, "To undo this, run skerry unblock "+human.Digest(b.Digest))
	}
	var withdrawals, unconfirmed []string
	for _, s := range b.Sites {
		if s.Withdrawn {
			unconfirmed = append(unconfirmed, "skerry site show "+s.Site)
		} else {
			withdrawals = append(withdrawals, fmt.Sprintf("skerry rollout withdraw %s@%s", s.Repository, s.Digest))
		}
	}
	slices.Sort(withdrawals)
	section(w, "Sites still serve their copies. To remove the image there, run:", slices.Compact(withdrawals))
	section(w, "The image is withdrawn, but some sites have not confirmed its removal. See:", slices.Compact(unconfirmed))
	if b.SitesError != "" {
		cmdutil.Row(w, "Sites may still have the image. To list them, run skerry block --dry-run "+b.Digest.String())
	}
}

// showBlocks is showObjects for blocks.
func showBlocks(c *cli.Context, v any, items []json.RawMessage) error {
	blocks, wide, err := tableOf[resource.BlockObject](c, items)
	if err != nil {
		return err
	}
	return cmdutil.Show(c, v, func(w io.Writer) {
		head := []any{"IMAGE", "DIGEST", "PLATFORMS", "BY", "AGE", "REASON"}
		if wide {
			head = append(head, "NAME")
		}
		cmdutil.Row(w, head...)
		for _, b := range blocks {
			image := strings.TrimSuffix(strings.TrimSuffix(b.Spec.Image, b.Spec.Digest.String()), "@")
			platforms := "-"
			if n := len(b.Spec.Platforms); n > 0 {
				platforms = fmt.Sprint(n)
			}
			cells := []any{
				cmp.Or(image, "-"), shortDigest(c, b.Spec.Digest), platforms, cmp.Or(b.Spec.BlockedBy, "-"),
				since(b.CreationTimestamp.Time), b.Spec.Reason,
			}
			if wide {
				cells = append(cells, "block/"+b.Name)
			}
			cmdutil.Row(w, cells...)
		}
	})
}
