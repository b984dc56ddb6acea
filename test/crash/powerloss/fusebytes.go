//go:build crash

package powerloss

import (
	"syscall"
	"time"

	"github.com/hanwen/go-fuse/v2/fuse"
	"golang.org/x/sys/unix"
)

// Open implements fuse.RawFileSystem. The kernel's pages stay good: every write
// goes through it, and to the disk at once. It truncates by SetAttr.
func (f *fuseHandler) Open(_ <-chan struct{}, _ *fuse.OpenIn, out *fuse.OpenOut) fuse.Status {
	if !f.look() {
		return fuse.EIO
	}
	defer f.done()
	out.OpenFlags = fuse.FOPEN_KEEP_CACHE
	return fuse.OK
}

// Read implements fuse.RawFileSystem.
func (f *fuseHandler) Read(_ <-chan struct{}, in *fuse.ReadIn, p []byte) (fuse.ReadResult, fuse.Status) {
	if !f.look() {
		return nil, fuse.EIO
	}
	defer f.done()
	n := f.known[in.NodeId].content.read(p, int64(in.Offset))
	return fuse.ReadResultData(p[:n]), fuse.OK
}

// Write implements fuse.RawFileSystem.
func (f *fuseHandler) Write(_ <-chan struct{}, in *fuse.WriteIn, p []byte) (uint32, fuse.Status) {
	if !f.look() {
		return 0, fuse.EIO
	}
	defer f.stepped()
	n := f.known[in.NodeId]
	if status := f.charge(Quota{Bytes: n.content.holes(int64(in.Offset), int64(in.Offset)+int64(len(p)))}); !status.Ok() {
		return 0, status
	}
	f.history.add("write", n.path(), int64(in.Offset), int64(len(p)))
	n.content.write(p, int64(in.Offset), f.rand)
	n.changed = time.Now()
	return uint32(len(p)), fuse.OK
}

// Fsync implements fuse.RawFileSystem, for fdatasync, too: of what it may leave
// out nothing is kept here.
func (f *fuseHandler) Fsync(_ <-chan struct{}, in *fuse.FsyncIn) fuse.Status {
	if !f.look() {
		return fuse.EIO
	}
	defer f.stepped()
	f.sync(f.known[in.NodeId])
	return fuse.OK
}

// Fallocate implements fuse.RawFileSystem.
func (f *fuseHandler) Fallocate(_ <-chan struct{}, in *fuse.FallocateIn) fuse.Status {
	if !f.look() {
		return fuse.EIO
	}
	defer f.stepped()
	if in.Mode&^unix.FALLOC_FL_KEEP_SIZE != 0 {
		return fuse.Status(syscall.EOPNOTSUPP)
	}
	n := f.known[in.NodeId]
	end := int64(in.Offset + in.Length)
	if status := f.charge(Quota{Bytes: n.content.holes(0, end)}); !status.Ok() {
		return status
	}
	f.history.add("allocate", n.path(), int64(in.Offset), int64(in.Length))
	n.content.reserved = max(n.content.reserved, end)
	if in.Mode == 0 && end > n.content.size {
		n.content.resize(end, f.rand)
	}
	return fuse.OK
}

// Release implements fuse.RawFileSystem. Closing syncs nothing.
func (f *fuseHandler) Release(<-chan struct{}, *fuse.ReleaseIn) {}
