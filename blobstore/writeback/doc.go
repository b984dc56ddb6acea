// Package writeback keeps large writes from filling the queue of a disk (ADR 231).
//
// Each sync of the metadata log waits behind all bytes that the disk has been given. So the large files of one disk
// share a [Window], which limits these bytes. A [File] hands its bytes to the disk in pieces. Its writer waits until
// the window has room for a piece, and continues while a goroutine waits for the disk. A writer that pauses therefore
// holds no room.
//
// The window grows while pieces finish in time, and shrinks when they are late. A fast disk gets a window that its
// writers do not fill.
//
// Linux reports a write error once for each open file. If the wait for a piece receives the error, a later sync
// succeeds although bytes are lost. So a File keeps the error, and the caller must call [File.Finish] before the sync
// (I1). Nothing in this package makes bytes durable.
package writeback
