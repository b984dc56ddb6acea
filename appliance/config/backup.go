package config

import (
	"cmp"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"skerry.dev/skerry/appliance/trust/encryption"
	"skerry.dev/skerry/kube/resource"
)

// BackupSchedule is the default of [Backup.Schedule]: every night at 02:00.
const BackupSchedule = "0 2 * * *"

// Backup has the settings of the backups of a node.
type Backup struct {
	// Dir is the backup directory, an absolute path. If empty, the node makes no backups by itself.
	Dir string
	// Schedule has the times of the backups, in the format of cron. Default [BackupSchedule].
	Schedule string
	// Keep is the number of snapshots that the directory keeps. 0 means the number that the last backup used.
	Keep int
	// Recipients are the public age keys to which the metadata and the keys in every backup are encrypted.
	Recipients []string
}

// Equal reports whether b and other have the same settings.
func (b Backup) Equal(other Backup) bool {
	return b.Dir == other.Dir && b.Schedule == other.Schedule && b.Keep == other.Keep &&
		slices.Equal(b.Recipients, other.Recipients)
}

// NoRecipients is the value of backup-recipients that ends the encryption.
const NoRecipients = "none"

// Keys returns Recipients, or nil if the setting is [NoRecipients].
func (b Backup) Keys() []string {
	if slices.Equal(b.Recipients, []string{NoRecipients}) {
		return nil
	}
	return b.Recipients
}

// Next returns the first time of the schedule after a given time. It returns the zero time if the schedule is invalid.
func (b Backup) Next(after time.Time) time.Time {
	next, err := resource.ReadSchedule(cmp.Or(b.Schedule, BackupSchedule))
	if err != nil {
		return time.Time{}
	}
	return next(after.Local())
}

// Conflicts returns everything that is wrong with b.
func (b Backup) Conflicts() (found []Conflict) {
	add := func(key, format string, args ...any) {
		found = append(found, Conflict{[]string{key}, fmt.Sprintf(format, args...)})
	}
	const example = `for every night at 02:00, write "` + BackupSchedule + `"`
	if _, err := resource.ReadSchedule(cmp.Or(b.Schedule, BackupSchedule)); err != nil {
		add("backup-schedule", "%v; %s", err, example)
	} else if b.Next(time.Unix(0, 0)).IsZero() { // any date will do, because Next looks at five years
		add("backup-schedule", "%q: this day does not exist; %s", b.Schedule, example)
	}
	if _, err := encryption.ParseRecipients(b.Keys()); err != nil {
		add("backup-recipients", "%v", err)
	}
	if b.Keep < 0 {
		add("backup-keep", "%d: must not be negative", b.Keep)
	}
	if b.Dir == "" && b.Schedule != "" {
		add("backup-schedule", "there is no directory for the backups: also set backup-dir")
	}
	if b.Dir != "" && !filepath.IsAbs(b.Dir) {
		add("backup-dir", "%q: expected an absolute path, for example /mnt/backup/skerry", b.Dir)
	}
	return found
}
