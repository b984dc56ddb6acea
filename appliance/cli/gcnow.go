package cli

import (
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/urfave/cli/v2"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/plain/human"
)

// gcNow runs skerry gc --now. It finds out with a dry run which images will be lost, asks the user, and then collects.
func gcNow(c *cli.Context, client *api.Client) error {
	r, err := client.Collect(c.Context, api.CollectRequest{Now: true, DryRun: true})
	if err != nil {
		return err
	}
	if !r.Now { // an older registry ignores the unknown field
		return errors.New("the registry is older than this program and does not support --now: upgrade it first")
	}
	if c.Bool("dry-run") {
		return showFreed(c, r)
	}
	if err := confirmLoss(c, r); err != nil {
		return err
	}
	if r, err = client.Collect(c.Context, api.CollectRequest{Now: true}); err != nil {
		return err
	}
	return showFreed(c, r)
}

// confirmLoss asks the user for confirmation if deleted images will be lost permanently.
func confirmLoss(c *cli.Context, r api.CollectReport) error {
	if r.Manifests == 0 {
		return nil
	}
	loss := count(r.Manifests, "deleted manifest") +
		" can be undeleted now, and not afterwards (skerry deleted lists them)."
	if c.Bool("yes") {
		_, _ = fmt.Fprintln(c.App.ErrWriter, loss)
		return nil
	}
	yes, asked, err := ask(c, loss+fmt.Sprintf(" Free %s?", human.Size(r.Bytes+r.UploadBytes)))
	switch {
	case err != nil:
		return err
	case !asked && r.Bytes+r.UploadBytes == 0:
		return usagef("%s Nothing was changed. This would free no disk space; to do it anyway, repeat this with --yes", loss)
	case !asked:
		return usagef("%s Nothing was changed. To free %s, repeat this with --yes", loss, human.Size(r.Bytes+r.UploadBytes))
	case !yes:
		return errors.New("not confirmed: nothing was changed")
	}
	return nil
}

func showFreed(c *cli.Context, r api.CollectReport) error {
	return show(c, r, func(w io.Writer) {
		verb, lost := "Freed", "Permanently deleted"
		if r.DryRun {
			verb = "Would free"
			lost = "Would be permanently deleted"
		}
		row(w, verb, human.Size(r.Bytes+r.UploadBytes), count(r.Blobs, "blob")+", "+count(r.Uploads, "interrupted upload"))
		row(w, lost, count(r.Manifests, "deleted manifest"))
		row(w, "In use", count(r.Kept, "blob"))
		if r.Waiting > 0 {
			row(w, "Kept for running pushes", human.Size(r.WaitingBytes), "to "+strings.Join(r.Pushing, ", "))
		}
		if r.InUse > 0 {
			row(w, "Deleted, but in use", count(r.InUse, "manifest"), "skerry undelete restores them")
		}
		if r.Unsure != "" {
			row(w, "Deleted manifests are kept", r.Unsure)
		}
		if r.BackupRuns {
			row(w, "Backup is running", "this node frees its space when the backup ends")
		}
		if r.Away != nil {
			row(w, "Not reached", strings.Join(r.Away, ", "), "frees its space when it is reachable again")
		}
	})
}
