// Package backupcmd has skerry backup and skerry restore. It reads the flags and prints the results. Package
// storage/backup owns the formats.
package backupcmd
