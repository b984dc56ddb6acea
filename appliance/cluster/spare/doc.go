// Package spare keeps a second copy of the metadata of a single node, which has no peer to repair it.
//
// The spare copy is a verified snapshot. The log keeps all entries after it, so both together give the exact state. A
// log that was never truncated needs no copy. A [Keeper] maintains the copy of a running node, and [Open] reads it for
// a repair.
package spare
