//go:build crash

package powerloss

import (
	"syscall"

	"github.com/hanwen/go-fuse/v2/fuse"
	"golang.org/x/sys/unix"
)

// make adds a new node to a directory.
func (f *fuseHandler) make(h *fuse.InHeader, name string, mode uint32, out *fuse.EntryOut) fuse.Status {
	dir := f.known[h.NodeId]
	if dir.directory.names[name] != nil {
		return fuse.Status(syscall.EEXIST)
	}
	if status := f.charge(Quota{Files: 1}); !status.Ok() {
		return status
	}
	n := f.newNode(mode, h.Owner)
	f.setName("create", dir, name, n)
	f.fillEntry(n, out)
	return fuse.OK
}

// setName changes one name of a directory; nil takes it away.
func (f *fuseHandler) setName(what string, dir *node, name string, n *node) {
	f.seq++
	f.history.add(what, dir.below(name), 0, 0)
	f.bind(dir, map[string]*node{name: n})
}

// Mkdir implements fuse.RawFileSystem.
func (f *fuseHandler) Mkdir(_ <-chan struct{}, in *fuse.MkdirIn, name string, out *fuse.EntryOut) fuse.Status {
	if !f.look() {
		return fuse.EIO
	}
	defer f.stepped()
	return f.make(&in.InHeader, name, in.Mode&0o7777|syscall.S_IFDIR, out)
}

// Mknod implements fuse.RawFileSystem. It is how sockets come into being.
func (f *fuseHandler) Mknod(_ <-chan struct{}, in *fuse.MknodIn, name string, out *fuse.EntryOut) fuse.Status {
	if !f.look() {
		return fuse.EIO
	}
	defer f.stepped()
	return f.make(&in.InHeader, name, in.Mode, out)
}

// Create implements fuse.RawFileSystem.
func (f *fuseHandler) Create(_ <-chan struct{}, in *fuse.CreateIn, name string, out *fuse.CreateOut) fuse.Status {
	if !f.look() {
		return fuse.EIO
	}
	defer f.stepped()
	out.OpenFlags = fuse.FOPEN_KEEP_CACHE
	status := f.make(&in.InHeader, name, in.Mode&0o7777|syscall.S_IFREG, &out.EntryOut)
	return status
}

// Link implements fuse.RawFileSystem.
func (f *fuseHandler) Link(_ <-chan struct{}, in *fuse.LinkIn, name string, out *fuse.EntryOut) fuse.Status {
	if !f.look() {
		return fuse.EIO
	}
	defer f.stepped()
	dir := f.known[in.NodeId]
	n := f.known[in.Oldnodeid]
	if dir.directory.names[name] != nil {
		return fuse.Status(syscall.EEXIST)
	}
	n.links++
	f.setName("link", dir, name, n)
	f.fillEntry(n, out)
	return fuse.OK
}

// Unlink implements fuse.RawFileSystem.
func (f *fuseHandler) Unlink(_ <-chan struct{}, h *fuse.InHeader, name string) fuse.Status {
	if !f.look() {
		return fuse.EIO
	}
	defer f.stepped()
	dir := f.known[h.NodeId]
	n := dir.directory.names[name]
	if n == nil {
		return fuse.ENOENT
	}
	n.links--
	f.setName("unlink", dir, name, nil)
	return fuse.OK
}

// Rmdir implements fuse.RawFileSystem.
func (f *fuseHandler) Rmdir(_ <-chan struct{}, h *fuse.InHeader, name string) fuse.Status {
	if !f.look() {
		return fuse.EIO
	}
	defer f.stepped()
	dir := f.known[h.NodeId]
	n := dir.directory.names[name]
	if n == nil {
		return fuse.ENOENT
	}
	if len(n.directory.names) > 0 {
		return fuse.Status(syscall.ENOTEMPTY)
	}
	f.setName("rmdir", dir, name, nil)
	return fuse.OK
}

// Rename implements fuse.RawFileSystem.
func (f *fuseHandler) Rename(_ <-chan struct{}, in *fuse.RenameIn, from, to string) fuse.Status {
	if !f.look() {
		return fuse.EIO
	}
	defer f.stepped()
	source := f.known[in.NodeId]
	target := f.known[in.Newdir]
	n := source.directory.names[from]
	old := target.directory.names[to]
	switch {
	case in.Flags&^unix.RENAME_NOREPLACE != 0:
		return fuse.EINVAL
	case n == nil:
		return fuse.ENOENT
	case old == n:
		return fuse.OK
	case old != nil && in.Flags != 0:
		return fuse.Status(syscall.EEXIST)
	case old != nil && old.directory != nil && len(old.directory.names) > 0:
		return fuse.Status(syscall.ENOTEMPTY)
	case old != nil:
		old.links--
	}
	f.seq++
	f.history.add("rename", n.path()+" to "+target.below(to), 0, 0)
	if source == target {
		f.bind(source, map[string]*node{from: nil, to: n})
		return fuse.OK
	}
	f.bind(source, map[string]*node{from: nil})
	f.bind(target, map[string]*node{to: n})
	return fuse.OK
}

// FsyncDir implements fuse.RawFileSystem.
func (f *fuseHandler) FsyncDir(_ <-chan struct{}, in *fuse.FsyncIn) fuse.Status {
	if !f.look() {
		return fuse.EIO
	}
	defer f.stepped()
	f.sync(f.known[in.NodeId])
	return fuse.OK
}
