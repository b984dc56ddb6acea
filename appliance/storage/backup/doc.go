// Package backup copies a whole registry while it runs, and restores data directories from the copies.
//
// An archive is a tar file with the metadata of one moment, the keys of the registry's own CA, and every blob. A backup
// directory ([Dir]) has the same content for several moments, its snapshots, and stores each blob once. FORMAT.md
// describes both, and the order of the writes.
//
//	Source.Write         → archive                                        → Restore, CheckArchive
//	Source.WriteChanges  → archive without the blobs that a Dir has       → Dir.Add → Dir.Restore, Dir.Check
//
// With recipients, the metadata and the keys are encrypted: by the Source, or by [Encrypt] on the way (ADR 125).
//
// The [Keeper] of a node answers the requests for backups, makes the scheduled ones, and knows how the last ones ended.
// The skerry command and the schedule use the same [Dir.Add].
package backup
