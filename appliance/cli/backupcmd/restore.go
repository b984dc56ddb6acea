package backupcmd

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"time"

	"github.com/urfave/cli/v2"

	"skerry.dev/skerry/appliance/cli/cmdutil"
	"skerry.dev/skerry/appliance/config"
	"skerry.dev/skerry/appliance/config/datadir"
	"skerry.dev/skerry/appliance/daemon"
	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/appliance/plain/human"
	"skerry.dev/skerry/appliance/storage/backup"
)

// RestoreCommand returns skerry restore.
func RestoreCommand() *cli.Command {
	return &cli.Command{
		Name:      "restore",
		Usage:     "create a new data directory from a backup",
		ArgsUsage: "DIR/|FILE",
		Description: "Restores a snapshot of a backup directory, or an archive. The data directory (--data) must be\n" +
			"empty or must not exist. It may be the root of a volume, or a link. Blobs are verified, and stored\n" +
			"where the storage setting specifies. A backup directory knows later revocations, which stay in force.\n" +
			"If root restores into an empty directory of another user, that user owns the new files.\n" +
			"Afterwards, start the registry with skerry serve. It has the users, certificates and tags\n" +
			"of the backup. If the restore is interrupted, repeat it. - means standard input. For pods, see\n" +
			cmdutil.PodBackupPage + ".",
		Flags: []cli.Flag{
			cmdutil.DataFlag(), identityFlag(), cmdutil.OutputFlag(),
			&cli.IntFlag{Name: "point", Usage: "restore snapshot `N` (see skerry backup list)", DefaultText: "the newest"},
			&cli.BoolFlag{Name: "revive", Usage: "undo all revocations and blocks since the snapshot"},
			&cli.BoolFlag{Name: "take-over", Usage: "restore into the bucket of a registry that will never run again"},
		},
		Action: restore,
	}
}

func restore(c *cli.Context) error {
	args, err := cmdutil.WantArgs(c, "DIR/ or FILE")
	if err != nil {
		return err
	}
	if cmdutil.LooksLikeImage(args[0]) {
		return fmt.Errorf("there is no backup %s; to restore a deleted image, run: %s",
			args[0], plain.Command("skerry", "undelete", args[0]))
	}
	if err := backupFlags(c); err != nil {
		return err
	}

	data, err := cmdutil.DataDir(c)
	if err != nil {
		return err
	}
	o := backup.Options{TakeOver: c.Bool("take-over"), Revive: c.Bool("revive")}
	if o.Storage, err = cmdutil.StorageSettings(c); err != nil {
		return err
	}
	identities, err := backupIdentities(c)
	if err != nil {
		return err
	}

	daemon.FollowMemoryLimit(c.Context)
	log := daemon.NewLogger(c.App.ErrWriter, "text", slog.LevelWarn)
	var r *backup.Report
	err = readBackup(c, args[0], "restore", func(d *backup.Dir) (err error) {
		r, err = d.Restore(c.Context, c.Int("point"), data, o, log, identities...)
		return err
	}, func(_ *os.File, archive io.Reader) (err error) {
		r, err = backup.Restore(c.Context, data, o, archive, log, identities...)
		return err
	})
	if errors.Is(err, backup.ErrBucketUsed) {
		return explainUsedBucket(c, o.Storage, err)
	}
	if err != nil {
		return cmdutil.AdviseInPod(err)
	}

	warnUnencrypted(c, *r)
	warnOfRestored(c, *r)
	if err := cmdutil.Show(c, r, func(w io.Writer) { restoredRows(w, *r, data) }); err != nil {
		return err
	}
	return reportMissingBlobs(c, r)
}

// explainUsedBucket names the origin of the storage settings, because the command line has only --data.
func explainUsedBucket(c *cli.Context, bucket config.Storage, err error) error {
	origin := "the environment"
	if conf, _ := cmdutil.MachineConfig(c); conf.File != "" { // the command has read it before
		origin = conf.File + " or the environment"
	}
	return fmt.Errorf("nothing is restored into %s, which %s selects: %w, and a copy would delete its newer images. "+
		"For a test, set SKERRY_CONFIG=/dev/null, or choose another storage-prefix. If that registry will never run "+
		"again, add --take-over", bucket.Location(), origin, err)
}

func restoredRows(w io.Writer, r backup.Report, data string) {
	if r.Point != 0 {
		cmdutil.Row(w, "Snapshot", r.Point)
	}
	cmdutil.Row(w, "Restored", cmdutil.Count(r.Blobs, "blob"), human.Size(r.Bytes))
	for _, d := range r.Damaged {
		cmdutil.Row(w, "Not in the backup", d)
	}
	if r.Revocations == nil {
		return
	}

	cmdutil.Row(w, "Revocations", "kept up to "+knownUntil(r))
	for _, change := range r.Revocations.Changes {
		cmdutil.Row(w, "", change.Kind+" "+change.Name+": "+change.Change)
	}
	if r.Revocations.AdminPassword != "" {
		cmdutil.Row(w, "Password", "in "+filepath.Join(data, datadir.AdminPassword))
	}
}

func knownUntil(r backup.Report) string {
	return r.Revocations.KnownUntil.UTC().Format(time.DateTime) + " UTC"
}

// warnOfRestored names the protections that a restore undoes (I16).
func warnOfRestored(c *cli.Context, r backup.Report) {
	why := cmp.Or(r.RevocationsUnknown, "an archive knows no later changes")
	if c.Bool("revive") {
		why = "--revive is set"
	}

	if r.Revocations != nil {
		cmdutil.PrintNotes(c, []string{"Repeat the revocations after " + knownUntil(r) + ". Join tokens, sites and " +
			"Secrets are those of the snapshot: see skerry cluster token list and skerry site list."})
	} else {
		_, _ = fmt.Fprintf(c.App.ErrWriter, "warning: %s, so this restore undoes each revocation since the backup. Old "+
			"tokens, users, passwords, roles and keys work again, and blocked images can be pulled. Repeat those changes "+
			"before clients connect: see skerry user list, skerry token list, skerry cluster token list, skerry role list "+
			"and skerry get blocks. Also repeat a later skerry key rotate --compromised\n", why)
	}

	switch {
	case r.KeepsRecipients:
		_, _ = fmt.Fprintln(c.App.ErrWriter, "New backups are encrypted to the same recipients, until you change "+
			"backup-recipients.")
	case r.Encrypted:
		_, _ = fmt.Fprintln(c.App.ErrWriter, "warning: new backups are not encrypted until you set backup-recipients, "+
			"or give --recipient")
	}
}

// readBackup opens a backup with a progress bar. It calls dir for a backup directory, and archive for an archive.
func readBackup(
	c *cli.Context, name, what string, dir func(*backup.Dir) error, archive func(f *os.File, content io.Reader) error,
) error {
	if namesDirectory(name) {
		return withBackups(c, name, what, dir)
	}
	if err := cmdutil.RejectTerminalInput(c, name); err != nil {
		return err
	}
	f, total := os.Stdin, int64(-1)
	if name != "-" {
		var err error
		if f, err = os.Open(name); err != nil {
			return err
		}
		defer f.Close()
		if info, err := f.Stat(); err == nil {
			total = info.Size()
		}
	}
	return archive(f, io.TeeReader(f, cmdutil.NewBar(c.App.ErrWriter, what, total)))
}
