package cli

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"strings"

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

// showWebhooks is like showObjects, with a table for webhooks.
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

func webhookTestCommand() *cli.Command {
	return &cli.Command{
		Name: "test", Usage: "send a test event, and show the endpoint's status", ArgsUsage: "NAME",
		Description: "The event has the type Test, and no image. It is not repeated, and does not change the webhook's\n" +
			"status. The exit code is 0 only if the webhook's events would be delivered now.",
		Flags: cmdutil.ConnectFlags(cmdutil.OutputFlag()), Action: webhookTest, BashComplete: completeKind("webhook", ""),
	}
}

func webhookTest(c *cli.Context) error {
	args, err := cmdutil.WantArgs(c, "NAME")
	if err != nil {
		return err
	}
	client, err := cmdutil.Connect(c)
	if err != nil {
		return err
	}
	test, err := client.TestWebhook(c.Context, strings.TrimPrefix(args[0], "webhook/"))
	if err != nil {
		return err
	}

	err = cmdutil.Show(c, test, func(w io.Writer) {
		if test.Accepted {
			cmdutil.Row(w, fmt.Sprintf("the endpoint accepted the test with status %d", test.Status))
		}
	})
	if test.Problem != "" {
		return fmt.Errorf("webhook/%s: %s", test.Name, test.Problem)
	}
	return err
}
