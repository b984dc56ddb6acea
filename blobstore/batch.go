package blobstore

import (
	"errors"
	"os"

	"golang.org/x/sys/unix"

	"skerry.dev/skerry/blobstore/durable"
)

// Fill runs write, which commits many blobs, and makes them durable together. Until Fill returns nil, a power cut can
// leave corrupt blobs. So Fill is only for a new store that is discarded after a failure, and that no other goroutine
// uses.
func (s *Store) Fill(write func() error) error {
	top, err := os.Open(s.os.dir)
	if err != nil {
		return err
	}
	defer top.Close()
	batched := batchedDisk{disk: s.disk, batch: durable.NewBatch(top), dirs: map[string]bool{}}
	s.disk = batched
	err = write()
	s.disk = batched.disk
	if err == nil {
		err = batched.addDirs(s.os)
	}
	return errors.Join(err, batched.batch.Wait())
}

// A batchedDisk leaves its syncs to a batch.
type batchedDisk struct {
	disk
	batch *durable.Batch
	dirs  map[string]bool // to sync at the end
}

// flush does not wait, because nothing else needs the disk yet.
func (batchedDisk) flush(f *os.File, off, n int64) error {
	conn, err := f.SyscallConn()
	if err != nil {
		return err
	}
	return conn.Control(func(fd uintptr) {
		_ = unix.SyncFileRange(int(fd), off, n, unix.SYNC_FILE_RANGE_WRITE) // the batch reports errors
	})
}

func (d batchedDisk) sync(f *os.File) error {
	fd, err := unix.FcntlInt(f.Fd(), unix.F_DUPFD_CLOEXEC, 0) // the caller closes f
	if err != nil {
		return &os.PathError{Op: "dup", Path: f.Name(), Err: err}
	}
	d.batch.AddFile(os.NewFile(uintptr(fd), f.Name()))
	return nil
}

func (d batchedDisk) syncDir(name string) error {
	d.dirs[name] = true
	return nil
}

// addDirs adds the changed directories to the batch.
func (d batchedDisk) addDirs(from osDisk) error {
	for name := range d.dirs {
		dir, err := from.open(name, unix.O_RDONLY|unix.O_DIRECTORY)
		if err != nil {
			return err
		}
		d.batch.AddDir(dir)
	}
	return nil
}
