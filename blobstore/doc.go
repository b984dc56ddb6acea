// Package blobstore stores content-addressed blobs on this node's disk.
//
// A [Store] is a directory. An [Upload] receives the bytes of a blob and hashes them while it writes them.
// [Upload.Commit] checks the hash, makes the bytes durable, and only then gives the file the name of its digest. So a
// file under blobs/ always had the right bytes when it got its name, even after a crash:
//
//	Create ─▶ Write, ReadFrom ─▶ Close ⇄ Resume ─▶ Commit ─▶ Pin … Release
//	           one hash, no copy                    sync file, rename, sync directory
//
// [Store.Verify] finds blobs that were damaged later and moves them to quarantine, where they are never served.
// Committing the same digest again repairs the blob.
//
// A pin protects a blob from [Store.Remove]. Commit returns one, because the metadata does not know the blob yet, and
// a sweep would treat it as garbage.
//
// [Store.Usage] reports how full the disk is. On a full disk, deletes must write before they free space. So the store
// has a reserve, a file that [Store.Relieve] deletes when nothing else is left.
//
// A store changes files only while its path leads to the directory that it was attached to. If the disk is unmounted or
// fails, operations return [ErrDisk], and never [ErrNotFound]. The caller decides when to [Store.Attach] it again.
//
// The package does not know repositories, tags, permissions or other nodes. It has no background job, so the caller
// must call PurgeUploads, Verify and Relieve from time to time. It takes no lock on its directory, so the caller must
// ensure that only one process opens it.
//
// FORMAT.md describes the directory and what each crash leaves in it. All operations that write, sync or rename are
// in durable.go. [Store.Collectors] returns the metrics.
package blobstore
