// Package history tells a registry from its copies (I18, ADR 186).
//
// A cloned machine has every ID of its original, and a machine that has only moved has another host name. So no name
// identifies a registry. Its past does: each leader begins a [Run] with a random ID, and two copies never begin the
// same one.
//
//	           index 1      40     70
//	original   A ────────── B ────────────▶ B at 90
//	clone      A ────────── B ──── C ─────▶ C at 80
//
// Both histories contain B at 69. The clone lacks B at 90, and the original lacks C, so they have forked. After a
// move, a crash or a rollback, there is only one line, which contains all its earlier positions.
//
// The [Recorder] stores the runs. Copies meet in three places:
//
//	a bucket             [Guard] leaves marks, and stops deletions
//	a backup directory   each [Snapshot] has a history
//	the peers            [History.Forked] and [History.Precedes] decide which copy serves
//
// A claim is an administrator's decision that one history replaces the others. A restore and a recovery are claims.
package history
