package cli

import (
	"cmp"
	"encoding/json"
	"io"

	"github.com/urfave/cli/v2"

	"skerry.dev/skerry/appliance/cli/cmdutil"
)

// A webhookSummary has the fields of a Webhook that a table shows.
type webhookSummary struct {
	summary

	Spec struct {
		Suspend bool `json:"suspend"`
	} `json:"spec"`
	Status struct {
		Waiting     int    `json:"waiting"`
		DeadLetters int    `json:"deadLetters"`
		Problem     string `json:"problem"`
	} `json:"status"`
}

// showWebhooks is like showObjects, with a table for webhooks. The table leaves out the URLs, because they can contain
// passwords.
func showWebhooks(c *cli.Context, v any, items []json.RawMessage) error {
	all, wide, err := tableOf[webhookSummary](c, items)
	if err != nil {
		return err
	}
	return cmdutil.Show(c, v, func(w io.Writer) {
		head := []any{"NAME", "WAITING", "DEAD LETTERS", "AGE"}
		if wide {
			head = append(head, "VERSION")
		}
		cmdutil.Row(w, append(head, "MESSAGE")...)
		for _, hook := range all {
			cells := []any{
				"webhook/" + hook.Metadata.Name, hook.Status.Waiting, hook.Status.DeadLetters, since(hook.Metadata.Created),
			}
			if wide {
				cells = append(cells, hook.Metadata.Version)
			}
			suspended := ""
			if hook.Spec.Suspend {
				suspended = "suspended"
			}
			cmdutil.Row(w, append(cells, cmp.Or(suspended, hook.Status.Problem))...)
		}
	})
}
