// Package datadir manages the data directory of a node: the names of its files, its lock, its owner, and what happens
// if it cannot be written.
//
// Only one process at a time uses a data directory. The lock ends with the process. If the file system is read-only, or
// too full to start on it, the node serves pulls from a temporary copy of everything except the blobs.
//
// A data directory may be the root of a volume or a link, and so may the directory of the blobs in it. [Mounts] and
// [Disk] find out whether their disks are there (ADR 58). A [Dir] keeps writing to the directory that it has locked,
// whatever is mounted later (ADR 99).
package datadir
