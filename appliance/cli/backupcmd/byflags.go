package backupcmd

import (
	"strings"

	"github.com/urfave/cli/v2"

	"skerry.dev/skerry/appliance/cli/cmdutil"
)

// ByFlagsCommand returns the released form of skerry backup, in which flags select the action.
func ByFlagsCommand() *cli.Command {
	return &cli.Command{
		Name: "backup", Usage: "the same as skerry backup create, unless a flag selects another action",
		ArgsUsage: "DIR/|FILE", Hidden: true,
		Flags: cmdutil.ConnectFlags(
			&cli.BoolFlag{Name: "init", Usage: "the same as skerry backup init"},
			&cli.BoolFlag{Name: "list", Usage: "the same as skerry backup list"},
			&cli.BoolFlag{Name: "check", Usage: "the same as skerry backup check"},
			keepFlag(), snapshotFlag(), recipientFlag(), identityFlag(), cmdutil.OutputFlag(),
		),
		Action: func(c *cli.Context) error {
			switch {
			case c.Bool("init"):
				return onBackup(initBackups)(c)
			case c.Bool("list"):
				return onBackup(listSnapshots)(c)
			case c.Bool("check"):
				return onBackup(checkBackup)(c)
			}
			if err := notAnAction(c.Args().First()); err != nil {
				return err
			}
			return onBackup(createBackup)(c)
		},
	}
}

// notAnAction returns a usage error if the first argument looks like a subcommand. Otherwise "skerry backup verify"
// would write an archive with that name, and seem to pass.
func notAnAction(word string) error {
	if namesDirectory(word) {
		return nil
	}
	var command string
	switch strings.ToLower(word) {
	case "init":
		command = "backup init DIR/"
	case "list", "ls", "show", "info", "points", "snapshots":
		command = "backup list DIR/"
	case "check", "verify", "validate", "test":
		command = "backup check DIR/"
	case "create", "add", "new", "run", "start", "now":
		command = "backup create DIR/"
	case "prune", "forget", "delete", "remove", "rm", "keep":
		command = "backup create --keep N DIR/"
	case "restore":
		command = "restore DIR/"
	case "edit", "help":
		command = "backup --help"
	case "status":
		command = "status"
	default:
		return nil
	}
	return cmdutil.Usagef("backup has no subcommand %q: run skerry %s; for an archive with this name, use ./%[1]s", word,
		command)
}
