//go:build crash

package powerloss

import (
	"syscall"

	"github.com/hanwen/go-fuse/v2/fuse"
)

// A Quota is an amount of bytes and of files. Directories and sockets count as files.
type Quota struct{ Bytes, Files int64 }

// Limit sets a quota that allows room on top of the present usage. An operation that would exceed it fails with EDQUOT.
// As with the quota of a user, statfs does not show it.
func (d *Disk) Limit(room Quota) {
	d.mu.Lock()
	defer d.mu.Unlock()
	used := d.root.usage()
	d.quota = &Quota{used.Bytes + room.Bytes, used.Files + room.Files}
}

// charge returns EDQUOT if the quota has no room for more.
func (d *Disk) charge(more Quota) fuse.Status {
	if d.quota == nil || more == (Quota{}) {
		return fuse.OK
	}
	used := d.root.usage()
	if more.Bytes > 0 && used.Bytes+more.Bytes > d.quota.Bytes || more.Files > 0 && used.Files+more.Files > d.quota.Files {
		return fuse.Status(syscall.EDQUOT)
	}
	return fuse.OK
}

// usage returns the usage of n and of everything below it.
func (n *node) usage() Quota {
	used := Quota{Files: 1}
	if c := n.content; c != nil {
		end := max(c.reserved, int64(len(c.pages))*pageSize)
		used.Bytes = (end+pageSize-1)/pageSize*pageSize - c.holes(0, end)
	}
	if n.directory != nil {
		for _, child := range n.directory.names {
			below := child.usage()
			used.Bytes = used.Bytes + below.Bytes
			used.Files = used.Files + below.Files
		}
	}
	return used
}

// holes returns the size of the pages between off and end that are neither written nor allocated.
func (c *content) holes(off, end int64) (bytes int64) {
	for i := max(off, c.reserved+pageSize-1) / pageSize; i*pageSize < end; i++ {
		if at(c.pages, int(i)) == nil {
			bytes += pageSize
		}
	}
	return bytes
}
