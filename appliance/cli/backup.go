package cli

import (
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/plain/human"
	"skerry.dev/skerry/appliance/plain/screen"
	"skerry.dev/skerry/appliance/storage/backup"
)

func backupCommand() *cli.Command {
	return &cli.Command{
		Name:      "backup",
		Usage:     "write all data of the registry to a backup directory or an archive",
		ArgsUsage: "DIR/|FILE",
		Description: "Makes a consistent copy while the registry runs and is used. A backup directory keeps several\n" +
			"snapshots, and receives only the blobs that it lacks. Prepare it once with --init. Any other name\n" +
			"is an archive with all blobs; - means standard output. If some blobs cannot be read, the command\n" +
			"leaves them out, lists the affected images and exits with 3. Protect the backup: it contains the\n" +
			"private key of the registry's CA. Examples:\n" +
			"   skerry backup --init /mnt/backup/skerry/\n" +
			"   skerry backup /mnt/backup/skerry/\n" +
			"   skerry backup --check /mnt/backup/skerry/\n" +
			"   skerry backup site.tar",
		Flags: connectFlags(
			&cli.BoolFlag{Name: "init", Usage: "prepare a new or empty directory for backups, and make no backup"},
			&cli.IntFlag{
				Name: "keep", Usage: "keep the last `N` snapshots in the directory",
				DefaultText: "as in the last backup, initially 7",
			},
			&cli.BoolFlag{Name: "list", Usage: "list the snapshots in the directory, and make no backup"},
			&cli.BoolFlag{Name: "check", Usage: "read and verify a directory or an archive, and make no backup"},
			&cli.IntFlag{Name: "point", Usage: "with --check, verify only snapshot `N`", DefaultText: "all snapshots"},
			outputFlag(),
		),
		Action: runBackup,
	}
}

func runBackup(c *cli.Context) error {
	if err := notAnAction(c); err != nil {
		return err
	}
	args, err := wantArgs(c, "DIR/ or FILE")
	if err != nil {
		return err
	}
	if err := backupFlags(c); err != nil {
		return err
	}
	target := args[0]
	switch {
	case c.Bool("init"):
		return initBackups(c, target)
	case c.Bool("list"):
		return listPoints(c, target)
	case c.Bool("check"):
		return checkBackup(c, target)
	}
	if err := notToTerminal(c, target); err != nil {
		return err
	}
	client, err := connect(c)
	if err != nil {
		return err
	}
	if namesDirectory(target) || target != "-" && (c.IsSet("keep") || wasDirectory(c, client, target)) {
		return addPoint(c, client, target)
	}
	return writeArchive(c, client, target)
}

// notAnAction returns a usage error if the first argument looks like a subcommand. Otherwise "skerry backup check"
// would write an archive with that name, and seem to pass.
func notAnAction(c *cli.Context) error {
	word := c.Args().First()
	if c.Bool("init") || c.Bool("list") || c.Bool("check") || namesDirectory(word) {
		return nil
	}
	var command string
	switch strings.ToLower(word) {
	case "init":
		command = "backup --init DIR/"
	case "list", "ls", "show", "info", "points", "snapshots":
		command = "backup --list DIR/"
	case "check", "verify", "validate", "test":
		command = "backup --check DIR/"
	case "create", "add", "new", "run", "start", "now":
		command = "backup DIR/"
	case "prune", "forget", "delete", "remove", "rm", "keep":
		command = "backup --keep N DIR/"
	case "restore":
		command = "restore DIR/"
	case "status":
		command = "status"
	default:
		return nil
	}
	return usagef("backup has no subcommand %q: run skerry %s; for an archive with this name, use ./%[1]s", word, command)
}

// backupFlags returns a usage error for invalid flags of backup and restore, before anything is written.
func backupFlags(c *cli.Context) error {
	var given []string
	for _, name := range []string{"init", "list", "check", "keep"} {
		if c.IsSet(name) {
			given = append(given, "--"+name)
		}
	}
	if len(given) > 1 {
		return usagef("give only one of %s", strings.Join(given, " and "))
	}
	for _, name := range []string{"keep", "point"} {
		if c.IsSet(name) && c.Int(name) < 1 {
			return usagef("--%s %d: expected 1 or more", name, c.Int(name))
		}
	}
	if c.IsSet("point") && c.Command.Name == "backup" && !c.Bool("check") {
		return usagef("--point needs --check")
	}
	if c.IsSet("point") && !namesDirectory(c.Args().First()) {
		return usagef("--point needs a backup directory, but %s is not one", c.Args().First())
	}
	return nil
}

// writeArchive writes an archive to a file, or to standard output.
func writeArchive(c *cli.Context, client *api.Client, file string) (err error) {
	began := time.Now()
	var r *backup.Report
	if file == "-" {
		r, err = takeBackup(c, client, screen.Raw(c.App.Writer))
	} else {
		r, err = archiveFile(c, client, file)
	}
	if err != nil {
		return err
	}
	if len(r.Damaged) == 0 {
		noteBackup(c, client, api.BackupNote{Target: absolute(file), Index: r.Index, Seconds: time.Since(began).Seconds()})
	}
	return reportMissingBlobs(c, r)
}

// archiveFile writes an archive to a regular file.
func archiveFile(c *cli.Context, client *api.Client, file string) (*backup.Report, error) {
	if info, err := os.Stat(file); err == nil && !info.Mode().IsRegular() || strings.HasPrefix(file, "/dev/std") {
		return nil, usagef("backup %s: the archive would replace this device or pipe; give - and redirect the output", file)
	}
	var r *backup.Report
	written, err := backup.SaveArchive(file, func(w io.Writer) (err error) {
		r, err = takeBackup(c, client, io.MultiWriter(w, bar(c.App.ErrWriter, "backup", -1)))
		return err
	})
	if err != nil {
		return nil, err
	}
	return r, show(c, r, func(w io.Writer) { row(w, "wrote "+file+", "+human.Size(written)) })
}

// takeBackup writes an archive to w, and returns the report from the end of the archive.
func takeBackup(c *cli.Context, client *api.Client, w io.Writer) (r *backup.Report, err error) {
	from, to := io.Pipe()
	inspected := make(chan error, 1)
	go func() { // ends with the archive
		var err error
		r, err = backup.Inspect(from)
		_, _ = io.Copy(io.Discard, from) // the padding of the last block
		inspected <- err
	}()
	err = client.Backup(c.Context, io.MultiWriter(w, to))
	_ = to.CloseWithError(err) // never fails
	if failed := <-inspected; err == nil || errors.Is(failed, backup.ErrIncomplete) {
		err = failed // the registry breaks the connection after an incomplete archive
	}
	return r, err
}

// reportMissingBlobs lists on standard error the blobs that a backup lacks. It returns errFound if there are any.
func reportMissingBlobs(c *cli.Context, r *backup.Report) error {
	if len(r.Damaged) == 0 {
		return nil
	}
	for _, l := range r.Lacking {
		for _, d := range l.Blobs {
			if _, err := fmt.Fprintf(c.App.ErrWriter, "%s lacks %s\n", l.Image, d); err != nil {
				return err
			}
		}
	}
	_, err := fmt.Fprintf(c.App.ErrWriter, "blobs that are not in the backup because they could not be read: %d; "+
		"push their images again\n", len(r.Damaged))
	if err != nil {
		return err
	}
	return errFound
}
