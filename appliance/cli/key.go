package cli

import (
	"cmp"
	"fmt"
	"io"
	"strings"

	"github.com/urfave/cli/v2"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/cli/cmdutil"
	"skerry.dev/skerry/appliance/plain/human"
)

func keyCommand() *cli.Command {
	return &cli.Command{
		Name:  "key",
		Usage: "list and replace the keys of the registry",
		Subcommands: []*cli.Command{
			{
				Name: "list", Usage: "list the keys, and the nodes or sites that a rotation waits for", ArgsUsage: " ",
				Flags: cmdutil.ConnectFlags(cmdutil.OutputFlag()), Action: keyList,
			},
			{
				Name: "rotate", Usage: "replace a key while the registry runs", ArgsUsage: "KEY",
				Description: "KEY is one of these:\n" +
					"   token    signs bearer tokens and sessions; those that exist stay valid\n" +
					"   centre   identifies this registry to its sites; they follow at their next contact\n" +
					"Create a backup afterwards, because a restore brings back the keys of the backup.",
				Flags: cmdutil.ConnectFlags(cmdutil.OutputFlag()), Action: keyRotate,
			},
		},
	}
}

func keyList(c *cli.Context) error {
	client, err := cmdutil.Connect(c)
	if err != nil {
		return err
	}
	all, err := client.Keys(c.Context)
	if err != nil {
		return err
	}
	return showKeys(c, all, all)
}

func keyRotate(c *cli.Context) error {
	args, err := cmdutil.WantArgs(c, "KEY")
	if err != nil {
		return err
	}
	client, err := cmdutil.Connect(c)
	if err != nil {
		return err
	}
	done, err := client.RotateKey(c.Context, api.KeyRotation{Key: args[0]})
	if err != nil {
		return err
	}
	if err := showKeys(c, done, done.Keys); err != nil {
		return err
	}
	cmdutil.PrintNotes(c, []string{"create a backup now, because a restore brings back the keys of the backup"})
	for _, text := range done.Remains {
		_, _ = fmt.Fprintf(c.App.ErrWriter, "Remains: %s\n", text)
	}
	if len(done.Remains) > 0 {
		return cmdutil.ErrFound
	}
	return nil
}

// showKeys prints result, or the keys as a table with their notes below it.
func showKeys(c *cli.Context, result any, all []api.Key) error {
	var notes []string
	err := cmdutil.Show(c, result, func(w io.Writer) {
		cmdutil.Row(w, "KEY", "ROTATED", "PHASE", "AWAITED", "FINGERPRINT")
		for _, k := range all {
			rotated := "never"
			if !k.Rotated.IsZero() {
				rotated = human.ShortAge(k.Rotated)
			}
			cmdutil.Row(w, k.Name, rotated, k.Phase, awaited(k.Awaited), cmp.Or(k.Fingerprint, noValue))
			notes = append(notes, k.Notes...)
		}
	})
	cmdutil.PrintNotes(c, notes)
	return err
}

// awaited returns the first names for a cell. A centre may wait for thousands of sites.
func awaited(names []string) string {
	const shown = 3
	if len(names) > shown {
		return fmt.Sprintf("%s and %d more", strings.Join(names[:shown], ", "), len(names)-shown)
	}
	return cmp.Or(strings.Join(names, ", "), noValue)
}
