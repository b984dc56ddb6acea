// Package files carries files between a directory and a registry, for skerry upload and skerry download. It is an
// ordinary client of /v2/, so all rules for pushes and pulls apply.
//
//	directory ── Collect ───┐                    ┌─ Uploader.Upload ─▶ tag
//	                        ├─▶ Selection ───────┤
//	image ────── Extract ───┘                    └─ Selection.Save ──▶ directory
//
//	tag ──────── Downloader.Download ────────────────────────────────▶ directory
//
// Names from a registry are untrusted. All writes go through an [os.Root], and a file gets its name only after its
// digest was compared. A file that cannot be carried is no error: it is a [Skip] in the result, and the others go on.
package files
