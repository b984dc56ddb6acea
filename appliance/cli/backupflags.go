package cli

import (
	"slices"
	"strings"

	"github.com/urfave/cli/v2"
)

// backupByFlagsCommand returns the released form of skerry backup, in which flags select the action.
func backupByFlagsCommand() *cli.Command {
	return &cli.Command{
		Name: "backup", Usage: "the same as skerry backup create, unless a flag selects another action",
		ArgsUsage: "DIR/|FILE", Hidden: true,
		Flags: connectFlags(
			&cli.BoolFlag{Name: "init", Usage: "the same as skerry backup init"},
			&cli.BoolFlag{Name: "list", Usage: "the same as skerry backup list"},
			&cli.BoolFlag{Name: "check", Usage: "the same as skerry backup check"},
			keepFlag(), pointFlag(), recipientFlag(), identityFlag(), outputFlag(),
		),
		Action: func(c *cli.Context) error {
			switch {
			case c.Bool("init"):
				return onBackup(initBackups)(c)
			case c.Bool("list"):
				return onBackup(listPoints)(c)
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

// chooseBackupForm decides between the two forms of skerry backup. If the first argument is a subcommand, it returns
// args with that word before all flags. Otherwise it replaces the command in app with [backupByFlagsCommand].
func chooseBackupForm(app *cli.App, args []string) []string {
	if len(args) == 2 && args[1] == "backup" { // a script with an empty variable must not continue without a backup
		named(app.Commands, "backup").Action = func(*cli.Context) error {
			return usagef("backup needs a target or a subcommand, for example: skerry backup create DIR/")
		}
	}
	if len(args) < 3 || args[1] != "backup" || args[2] == "--help" || args[2] == "-h" || args[2] == completionFlag {
		return args
	}
	command, released := named(app.Commands, "backup"), backupByFlagsCommand()
	byFlag := hasFlag(args, "init") || hasFlag(args, "list") || hasFlag(args, "check")
	first := 2
	for first < len(args) && strings.HasPrefix(args[first], "-") && strings.Trim(args[first], "-") != "" {
		if takesValue(released.Flags, args[first]) {
			first++
		}
		first++
	}
	if !byFlag && first < len(args) && named(command.Subcommands, args[first]) != nil {
		return slices.Concat(args[:2], args[first:first+1], args[2:first], args[first+1:])
	}
	applySharedHandling([]*cli.Command{released})
	*command = *released
	return args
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
	return usagef("backup has no subcommand %q: run skerry %s; for an archive with this name, use ./%[1]s", word, command)
}
