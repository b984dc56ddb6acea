//go:build system

package disks_test

import (
	"bytes"
	"context"
	"crypto/rand"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"unsafe"

	"github.com/hanwen/go-fuse/v2/fs"
	"github.com/opencontainers/go-digest"
	"golang.org/x/sys/unix"

	"skerry.dev/skerry/blobstore"
	"skerry.dev/skerry/blobstore/durable"
	"skerry.dev/skerry/test/skerry"
)

// contentWithBadBytes returns the content of a file that a device can fail to read or write.
func contentWithBadBytes() []byte {
	before := make([]byte, 1500<<10)
	_, _ = rand.Read(before) // never fails
	return slices.Concat(before, bytes.Repeat([]byte(badBytes), 1000), before[:8<<10])
}

func read(t *testing.T, file string) []byte {
	t.Helper()
	content, err := os.ReadFile(file)
	must(t, err)
	return content
}

// lose replaces a file as a program does whose sync fails. Only the page cache has the content, and the error is gone.
func (d *device) lose(t *testing.T, file string, content []byte) {
	t.Helper()
	must(t, os.RemoveAll(file))
	must(t, os.MkdirAll(filepath.Dir(file), 0o755))
	f, err := os.Create(file)
	must(t, err)
	defer f.Close()

	d.fail(faults{writes: true})
	defer d.fail(faults{})
	_, err = f.Write(content)
	must(t, err)
	if f.Sync() == nil {
		t.Fatal("the sync has succeeded")
	}
	_ = unix.Syncfs(int(f.Fd())) // takes the error of the file system
	if !bytes.Equal(read(t, file), content) {
		t.Fatal("the page cache lacks the content")
	}
}

// remount empties the page cache, as a journey to another machine does.
func (d *device) remount(t *testing.T, options string) {
	t.Helper()
	shell(t, `umount "$2"; blockdev --flushbufs "/dev/$1"; mount -o "$3" "/dev/$1" "$2"`, d.loop, d.dir, options)
}

// A scene is a device, and a registry whose tag files/x:1 has one file.
type scene struct {
	*device
	*skerry.Server
	content []byte
	blob    digest.Digest
}

func newScene(t *testing.T) scene {
	t.Helper()
	registry := skerry.Start(t, skerry.Options{})
	registry.Options.Env = append(registry.Options.Env, "SKERRY_DATA="+registry.Options.Data)
	content, file := contentWithBadBytes(), filepath.Join(t.TempDir(), "file")
	must(t, os.WriteFile(file, content, 0o600))
	registry.Must("upload", "files/x:1", file)
	return scene{newDevice(t), registry, content, digest.FromBytes(content)}
}

// failOnce runs a command while the device fails to write.
func (s scene) failOnce(t *testing.T, args ...string) {
	t.Helper()
	s.fail(faults{writes: true})
	defer s.fail(faults{})
	if out, code := s.Run(args...); code != 1 || !strings.Contains(out, "input/output error") {
		t.Fatalf("exit code %d after a failed write: %s", code, out)
	}
}

func (s scene) wantCorrupt(t *testing.T, args ...string) {
	t.Helper()
	if out, code := s.Run(args...); code != 3 {
		t.Errorf("exit code %d, want 3: %s", code, out)
	}
}

func (s scene) wantDownloaded(t *testing.T) {
	t.Helper()
	s.Must("download", "files/x:1", s.dir)
	s.fail(faults{})
	s.remount(t, "rw")
	if !bytes.Equal(read(t, s.dir+"/file"), s.content) {
		t.Error("the file is corrupt on the disk")
	}
}

// After a failed write, the page cache has bytes that the disk lacks. No command may count them as stored (I15).
func TestCommandsTrustOnlyTheBytesOnTheDisk(t *testing.T) {
	for name, run := range map[string]func(*testing.T, scene){
		"bundle create":             func(t *testing.T, s scene) { continueBundle(t, s, "4GB") },
		"bundle create in parts":    func(t *testing.T, s scene) { continueBundle(t, s, "1MiB") },
		"bundle create, unreadable": continueUnreadableBundle,
		"bundle verify":             verifyLostPart,
		"bundle verify, index":      verifyLostIndex,
		"download":                  continueDownload,
		"download, unreadable":      continueUnreadableDownload,
		"download, finished":        repeatDownload,
		"backup create":             continueBackup,
		"backup check":              checkLostBlob,
		"backup check, archive":     checkLostArchive,
	} {
		t.Run(name, func(t *testing.T) { run(t, newScene(t)) })
	}
}

func continueBundle(t *testing.T, s scene, split string) {
	t.Helper()
	create := []string{"bundle", "create", s.dir + "/bundle", "files/x:1", "--split", split}
	s.failOnce(t, create...)
	s.Must(create...)
	s.remount(t, "ro")
	s.Must("bundle", "verify", s.dir+"/bundle")
}

func continueUnreadableBundle(t *testing.T, s scene) {
	t.Helper()
	s.Must("bundle", "create", s.dir+"/whole", "files/x:1")
	create := []string{"bundle", "create", s.dir + "/bundle", "files/x:1"}
	s.failOnce(t, create...)
	must(t, os.Rename(s.dir+"/whole/part-0001.tar", s.dir+"/bundle/part-0001.tar"))
	s.remount(t, "rw")

	s.fail(faults{reads: true})
	s.Must(create...)
	s.fail(faults{})
	s.Must("bundle", "verify", s.dir+"/bundle")
}

func verifyLostPart(t *testing.T, s scene) {
	t.Helper()
	s.Must("bundle", "create", s.dir+"/bundle", "files/x:1", "--split", "1MiB")
	part := s.dir + "/bundle/part-0002.tar"
	s.lose(t, part, read(t, part))
	s.wantCorrupt(t, "bundle", "verify", s.dir+"/bundle")
}

func verifyLostIndex(t *testing.T, s scene) {
	t.Helper()
	s.Must("bundle", "create", s.dir+"/bundle", "files/x:1")
	index := s.dir + "/bundle/bundle.json"
	s.lose(t, index, bytes.Replace(read(t, index), []byte("{"), []byte(`{"note": "`+badBytes+`",`), 1))
	if out, code := s.Run("bundle", "verify", s.dir+"/bundle"); code == 0 || !strings.Contains(out, index) {
		t.Errorf("exit code %d: %s", code, out)
	}
}

func continueDownload(t *testing.T, s scene) {
	t.Helper()
	s.failOnce(t, "download", "files/x:1", s.dir)
	s.wantDownloaded(t)
}

func continueUnreadableDownload(t *testing.T, s scene) {
	t.Helper()
	must(t, os.WriteFile(s.dir+"/.skerry-"+s.blob.Encoded()[:16]+".part", s.content, 0o600))
	s.remount(t, "rw")
	s.fail(faults{reads: true})
	s.wantDownloaded(t)
}

func repeatDownload(t *testing.T, s scene) {
	t.Helper()
	s.lose(t, s.dir+"/file", s.content)
	s.wantDownloaded(t)
}

func continueBackup(t *testing.T, s scene) {
	t.Helper()
	dir := s.dir + "/backups/"
	s.Must("backup", "init", dir)
	s.lose(t, dir+"incoming/blob-sha256-"+s.blob.Encoded(), s.content)
	s.Must("backup", "create", dir)
	s.remount(t, "ro")
	s.Must("backup", "check", dir)
}

func checkLostBlob(t *testing.T, s scene) {
	t.Helper()
	dir, hex := s.dir+"/backups/", s.blob.Encoded()
	s.Must("backup", "init", dir)
	s.Must("backup", "create", dir)
	s.lose(t, filepath.Join(dir, "blobs/sha256", hex[:2], hex), s.content)
	s.wantCorrupt(t, "backup", "check", dir)
}

func checkLostArchive(t *testing.T, s scene) {
	t.Helper()
	archive := s.dir + "/backup.tar"
	s.Must("backup", "create", archive)
	s.lose(t, archive, read(t, archive))
	s.wantCorrupt(t, "backup", "check", archive)
}

// Caches, imports, replicas and loads stage their blobs, and find the same upload at each attempt.
func TestAnUnreadableUploadIsNotResumedAgain(t *testing.T) {
	d, content := newDevice(t), contentWithBadBytes()
	blob := digest.FromBytes(content)
	attempt := func(last bool) error {
		store, err := blobstore.Open(blobstore.Config{Dir: d.dir, Reserve: -1})
		must(t, err)
		defer store.Close()
		u, err := store.Stage("scope", blob, int64(len(content)))
		must(t, err)
		defer u.Close()

		if _, err := u.Write(content[u.Size():]); err != nil || !last {
			return err
		}
		pin, err := u.Commit(t.Context(), blob)
		if err == nil {
			pin.Release()
		}
		return err
	}

	must(t, attempt(false))
	d.remount(t, "rw")
	d.fail(faults{reads: true})
	if attempt(true) == nil {
		t.Fatal("unreadable bytes were committed")
	}
	must(t, attempt(true))
}

// cachedPages returns how many pages of f are in the page cache.
func cachedPages(t *testing.T, f *os.File, size int) (n int) {
	t.Helper()
	mapped, err := unix.Mmap(int(f.Fd()), 0, size, unix.PROT_READ, unix.MAP_SHARED)
	must(t, err)
	defer func() { must(t, unix.Munmap(mapped)) }()

	pages := make([]byte, size/os.Getpagesize()+1)
	_, _, errno := unix.Syscall(unix.SYS_MINCORE,
		uintptr(unsafe.Pointer(&mapped[0])), uintptr(size), uintptr(unsafe.Pointer(&pages[0])))
	if errno != 0 {
		t.Fatal(errno)
	}
	for _, page := range pages {
		n += int(page & 1)
	}
	return n
}

// wantDropped opens a file only for reading, and checks that DropCache leaves none of its pages.
func wantDropped(t *testing.T, file string) {
	t.Helper()
	f, err := os.Open(file)
	must(t, err)
	defer f.Close()
	size := len(read(t, file))
	if cachedPages(t, f, size) == 0 {
		t.Fatal("no page is cached")
	}

	must(t, durable.DropCache(f))
	if n := cachedPages(t, f, size); n > 0 {
		t.Errorf("%d pages are still cached", n)
	}
}

func TestDropCacheDropsUnwrittenPagesAndThoseOfReadOnlyDisks(t *testing.T) {
	d := newDevice(t)
	must(t, os.WriteFile(d.dir+"/file", contentWithBadBytes(), 0o400))
	wantDropped(t, d.dir+"/file")
	d.remount(t, "ro")
	wantDropped(t, d.dir+"/file")
}

// A refusingFile fails each sync.
type refusingFile struct {
	fs.MemRegularFile
	with syscall.Errno
}

func (f *refusingFile) Fsync(context.Context, fs.FileHandle, uint32) syscall.Errno { return f.with }

func TestDropCacheTellsARefusedSyncFromAFailedOne(t *testing.T) {
	refusals := []syscall.Errno{syscall.EINVAL, syscall.EROFS, syscall.EACCES, syscall.EBADF, syscall.EOPNOTSUPP}
	root, dir := new(fs.Inode), t.TempDir()
	server, err := fs.Mount(dir, root, &fs.Options{
		DirectMount: true,
		OnAdd: func(ctx context.Context) {
			for _, errno := range append(refusals, syscall.EIO) {
				file := &refusingFile{fs.MemRegularFile{Data: make([]byte, 1<<16)}, errno}
				root.AddChild(unix.ErrnoName(errno), root.NewPersistentInode(ctx, file, fs.StableAttr{}), false)
			}
		},
	})
	must(t, err)
	defer func() { must(t, server.Unmount()) }()

	for _, errno := range refusals {
		wantDropped(t, filepath.Join(dir, unix.ErrnoName(errno)))
	}
	f, err := os.Open(filepath.Join(dir, "EIO"))
	must(t, err)
	defer f.Close()
	if durable.DropCache(f) == nil {
		t.Error("a failed sync is not reported")
	}
}
