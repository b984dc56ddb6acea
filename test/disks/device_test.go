//go:build system || disks

package disks_test

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"
	"golang.org/x/sys/unix"
)

const (
	ms         = time.Millisecond
	deviceSize = 8 << 30
	pauseEvery = 100e6 // written bytes
)

// A model has the times of a device. The zero value needs no time.
type model struct {
	read, write         time.Duration // for a megabyte
	readSeek, writeSeek time.Duration // for a request that does not continue the last one
	latency             time.Duration // for each request
	flush, pause        time.Duration
}

var (
	emmc     = model{read: 25 * ms, write: 100 * ms, readSeek: ms / 2, writeSeek: 4 * ms, flush: ms}
	card     = model{read: 50 * ms, write: 100 * ms, readSeek: ms, writeSeek: 5 * ms, flush: ms, pause: 2 * time.Second}
	worn     = model{read: 50 * ms, write: 100 * ms, readSeek: ms, writeSeek: 5 * ms, flush: 1500 * ms}
	spinning = model{read: 10 * ms, write: 10 * ms, readSeek: 10 * ms, writeSeek: 8 * ms, flush: 4 * ms}
	volume   = model{latency: 5 * ms}
)

// A device is the FUSE file behind a loop device.
type device struct {
	fs.Inode
	image     *os.File
	loop, dir string

	mu            sync.Mutex // held during a request
	model         model
	head, written int64
	busy          time.Duration
	faults        faults
}

// faults select the requests that fail if their bytes include badBytes.
type faults struct{ reads, writes bool }

const badBytes = "a bad block"

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func shell(t *testing.T, script string, args ...string) {
	t.Helper()
	args = append([]string{"-ec", "PATH=$PATH:/usr/sbin; " + script, "sh"}, args...)
	if out, err := exec.Command("sh", args...).CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", script, err, out)
	}
}

// newDevice mounts a device, which is fast until become is called.
func newDevice(t *testing.T) *device {
	t.Helper()
	image, err := os.Create(filepath.Join(t.TempDir(), "image"))
	must(t, err)
	t.Cleanup(func() { _ = image.Close() })
	must(t, image.Truncate(deviceSize))
	shell(t, `mkfs.ext4 -q -E assume_storage_prezeroed=1 "$1"`, image.Name())

	d, root, served := &device{image: image, dir: t.TempDir()}, new(fs.Inode), t.TempDir()
	server, err := fs.Mount(served, root, &fs.Options{
		DirectMount: true, MaxWrite: 1 << 20, DisableXAttrs: true,
		OnAdd: func(ctx context.Context) {
			root.AddChild("device", root.NewPersistentInode(ctx, d, fs.StableAttr{}), false)
		},
	})
	must(t, err)
	t.Cleanup(func() { must(t, server.Unmount()) })

	d.loop = newLoop(t)
	shell(t, `losetup "/dev/$1" "$2/device"`, d.loop, served)
	t.Cleanup(func() { shell(t, `losetup -d "/dev/$1"`, d.loop) })
	// The device takes four requests, so that the scheduler can let reads pass.
	shell(t, `cd "/sys/block/$1/queue"
		echo none >scheduler; echo 4 >nr_requests; echo mq-deadline >scheduler; echo 64 >nr_requests
		echo 512 >max_sectors_kb; echo 128 >read_ahead_kb
		mount "/dev/$1" "$2"`, d.loop, d.dir)
	t.Cleanup(func() {
		d.become(model{})
		shell(t, `umount "$1"`, d.dir)
	})
	return d
}

// newLoop adds a loop device, because the settings of a queue outlive their use.
func newLoop(t *testing.T) (name string) {
	t.Helper()
	control, err := os.Open("/dev/loop-control")
	must(t, err)
	t.Cleanup(func() { _ = control.Close() })
	for n := 300; n < 400; n++ {
		if err = unix.IoctlSetInt(int(control.Fd()), unix.LOOP_CTL_ADD, n); err == nil {
			t.Cleanup(func() { _ = unix.IoctlSetInt(int(control.Fd()), unix.LOOP_CTL_REMOVE, n) })
			return fmt.Sprint("loop", n)
		}
	}
	t.Fatalf("add a loop device: %v", err)
	return ""
}

// become changes the model, and returns for how long the device was busy with the last one.
func (d *device) become(m model) (busy time.Duration) {
	d.mu.Lock()
	defer d.mu.Unlock()
	busy = d.busy
	d.model, d.busy = m, 0
	return busy
}

func (d *device) fail(f faults) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.faults = f
}

func (d *device) spendLocked(took time.Duration) {
	took += d.model.latency
	d.busy += took
	<-time.After(took)
}

func (d *device) transferLocked(at int64, size int, megabyte, seek time.Duration) {
	if at >= d.head {
		seek = min(seek, time.Duration(at-d.head)*megabyte/1e6)
	}
	d.head = at + int64(size)
	d.spendLocked(seek + time.Duration(size)*megabyte/1e6)
}

func (*device) Getattr(_ context.Context, _ fs.FileHandle, out *fuse.AttrOut) syscall.Errno {
	out.Size, out.Mode = deviceSize, 0o600
	return 0
}

func (*device) Open(context.Context, uint32) (fs.FileHandle, uint32, syscall.Errno) {
	return nil, fuse.FOPEN_DIRECT_IO, 0
}

func (d *device) Read(_ context.Context, _ fs.FileHandle, p []byte, at int64) (fuse.ReadResult, syscall.Errno) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.transferLocked(at, len(p), d.model.read, d.model.readSeek)
	n, err := d.image.ReadAt(p, at)
	if d.faults.reads && bytes.Contains(p[:n], []byte(badBytes)) {
		return nil, syscall.EIO
	}
	return fuse.ReadResultData(p[:n]), fs.ToErrno(err)
}

func (d *device) Write(_ context.Context, _ fs.FileHandle, p []byte, at int64) (uint32, syscall.Errno) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.faults.writes && bytes.Contains(p, []byte(badBytes)) {
		return 0, syscall.EIO
	}
	d.transferLocked(at, len(p), d.model.write, d.model.writeSeek)
	d.written += int64(len(p))
	if d.written >= pauseEvery {
		d.written = 0
		d.spendLocked(d.model.pause)
	}
	n, err := d.image.WriteAt(p, at)
	return uint32(n), fs.ToErrno(err)
}

func (d *device) Fsync(context.Context, fs.FileHandle, uint32) syscall.Errno {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.spendLocked(d.model.flush)
	return 0
}
