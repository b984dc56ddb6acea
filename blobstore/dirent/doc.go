// Package dirent lists a directory with the inode numbers of its entries, which package os drops.
//
// A job that visits all blobs sorts them by inode, because the disk can follow that order (ADR 249).
package dirent
