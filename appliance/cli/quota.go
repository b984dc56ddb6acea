package cli

import (
	"encoding/json"
	"io"
	"maps"
	"slices"

	"github.com/dustin/go-humanize"
	"github.com/urfave/cli/v2"

	"skerry.dev/skerry/appliance/cli/cmdutil"
)

// A quotaSummary has the fields of a ResourceQuota that a table shows.
type quotaSummary struct {
	summary

	Status struct {
		Hard    map[string]string `json:"hard"`
		Used    map[string]string `json:"used"`
		Waiting string            `json:"waiting"`
	} `json:"status"`
}

// showQuotas is like showObjects, but its table has a row for each limit of each quota.
func showQuotas(c *cli.Context, v any, items []json.RawMessage) error {
	all, wide, err := tableOf[quotaSummary](c, items)
	if err != nil {
		return err
	}
	return cmdutil.Show(c, v, func(w io.Writer) {
		head := []any{"NAME", "RESOURCE", "USED", "HARD", "AGE"}
		if wide {
			head = append(head, "VERSION")
		}
		cmdutil.Row(w, append(head, "MESSAGE")...)
		for _, q := range all {
			for _, resource := range slices.Sorted(maps.Keys(q.Status.Hard)) {
				cells := []any{
					"resourcequota/" + q.Metadata.Name, resource,
					amount(resource, q.Status.Used[resource]), amount(resource, q.Status.Hard[resource]), since(q.Metadata.Created),
				}
				if wide {
					cells = append(cells, q.Metadata.Version)
				}
				cmdutil.Row(w, append(cells, q.Status.Waiting)...)
			}
		}
	})
}

// amount formats a quantity of storage like the sizes in other tables. It returns other quantities unchanged.
func amount(resource, quantity string) string {
	if bytes, err := humanize.ParseBytes(quantity); err == nil && resource == "storage" {
		return humanize.IBytes(bytes)
	}
	return quantity
}
