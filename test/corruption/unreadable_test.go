//go:build crash

package corruption

import (
	"context"
	"os"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"
)

// A badBlock fails each read with EIO. A write cures it, because a disk then takes a spare sector.
type badBlock struct {
	inode  uint64
	offset int64
	cured  atomic.Bool
}

// mountUnreadable covers dir with a file system in which one block of a file is unreadable, until the test ends.
func mountUnreadable(t *testing.T, dir, file string, offset int) {
	held, err := os.Open(file) // no other file must get its inode
	must(t, err)
	var stat syscall.Stat_t
	must(t, syscall.Stat(file, &stat))
	below := dir + ".below"
	must(t, os.Rename(dir, below))
	must(t, os.Mkdir(dir, 0o700))
	loopback, err := fs.NewLoopbackRoot(below)
	must(t, err)
	root := &badNode{loopback.(*fs.LoopbackNode), &badBlock{inode: stat.Ino, offset: int64(offset)}}
	cached := time.Minute
	server, err := fs.Mount(dir, root, &fs.Options{
		EntryTimeout: &cached, AttrTimeout: &cached,
		Name: "unreadable", DirectMount: true, DisableXAttrs: true, DisabledCapabilities: fuse.CAP_PASSTHROUGH,
	})
	must(t, err)
	t.Cleanup(func() {
		eventually(t, "the unmount", server.Unmount)
		must(t, held.Close())
		must(t, os.RemoveAll(below))
	})
}

// A badNode is a file or a directory that may have the bad block.
type badNode struct {
	*fs.LoopbackNode

	bad *badBlock
}

func (n *badNode) WrapChild(_ context.Context, child fs.InodeEmbedder) fs.InodeEmbedder {
	return &badNode{child.(*fs.LoopbackNode), n.bad}
}

func (n *badNode) touchesBadBlock(offset int64, size int) bool {
	return n.StableAttr().Ino == n.bad.inode && offset < n.bad.offset+blockSize && offset+int64(size) > n.bad.offset
}

func (n *badNode) Read(ctx context.Context, f fs.FileHandle, b []byte, offset int64) (fuse.ReadResult, syscall.Errno) {
	if n.touchesBadBlock(offset, len(b)) && !n.bad.cured.Load() {
		return nil, syscall.EIO
	}
	return f.(fs.FileReader).Read(ctx, b, offset)
}

func (n *badNode) Write(ctx context.Context, f fs.FileHandle, b []byte, offset int64) (uint32, syscall.Errno) {
	if n.touchesBadBlock(offset, len(b)) {
		n.bad.cured.Store(true)
	}
	return f.(fs.FileWriter).Write(ctx, b, offset)
}
