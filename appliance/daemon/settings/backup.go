package settings

import (
	"skerry.dev/skerry/appliance/config"
	"skerry.dev/skerry/appliance/config/setting"
)

// backupSettings returns the settings for backups, and for restores.
func backupSettings(b *config.Backup, maintenance *bool) setting.Table {
	return setting.Table{
		{
			Key: "backup-dir", Value: setting.Path(&b.Dir), Default: "no scheduled backups", Live: true,
			Meaning: "make scheduled backups into `DIR`; prepare the directory with skerry backup init",
		},
		{
			Key: "backup-schedule", Value: setting.Text(&b.Schedule), Default: config.BackupSchedule, Live: true,
			Meaning: "make a backup at the `TIMES` of this cron expression, in the time zone of the machine",
		},
		{
			Key: "backup-keep", Value: setting.Number(&b.Keep), Default: "as in the last backup, initially 7", Live: true,
			Meaning: "keep the last `N` snapshots in backup-dir",
		},
		{
			Key: "backup-recipients", Value: setting.List(&b.Recipients), Default: "no encryption", Live: true,
			IfEmpty: "backups are not encrypted",
			Meaning: "encrypt the metadata and the keys in every backup to this public age `KEY`; none turns that off",
		},
		{
			Key: "maintenance", Value: setting.OnOff(maintenance),
			Meaning: "only respond to probes, so that restore and cluster recover can use the data directory of a pod",
		},
	}
}
