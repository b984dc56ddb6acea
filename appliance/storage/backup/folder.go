package backup

import (
	"errors"
	"io/fs"
	"os"
	"path"
	"path/filepath"

	"skerry.dev/skerry/appliance/unix"
)

// A folder works with the files of blobs, and keeps the directory of the last one open. For each call, [os.Root] opens
// and closes every directory of the path, which costs more than a small blob. All names are relative to root, and no
// method follows a link in their last element.
type folder struct {
	root *os.Root
	name string
	dir  *os.File // nil if none is open
}

// enter returns the descriptor of the directory of a file, and the name in it.
func (f *folder) enter(file string) (dir int, base string, err error) {
	parent, base := path.Split(file)
	if f.dir == nil || f.name != parent {
		f.leave()
		if f.dir, err = f.root.Open(path.Clean(parent)); err != nil {
			return 0, "", err
		}
		f.name = parent
	}
	return int(f.dir.Fd()), base, nil
}

func (f *folder) leave() {
	_ = f.dir.Close() // may be nil, and nothing was written
	f.dir = nil
}

// call runs a system call in the directory of a file. op names it in an error.
func (f *folder) call(op, file string, do func(dir int, base string) error) error {
	dir, base, err := f.enter(file)
	if err != nil {
		return err
	}

	err = do(dir, base)
	for errors.Is(err, unix.EINTR) {
		err = do(dir, base)
	}
	if err != nil {
		return &fs.PathError{Op: op, Path: file, Err: err}
	}
	return nil
}

// list returns the names in a directory.
func (f *folder) list(dir string) ([]string, error) {
	f.leave() // an open directory may have been read to its end
	if _, _, err := f.enter(dir + "/"); err != nil {
		return nil, err
	}
	return f.dir.Readdirnames(-1)
}

// open is [os.Root.OpenFile].
func (f *folder) open(file string, flag int) (*os.File, error) {
	var fd int
	err := f.call("openat", file, func(dir int, base string) (err error) {
		fd, err = unix.Openat(dir, base, flag|unix.O_CLOEXEC|unix.O_NOFOLLOW, 0o600)
		return err
	})
	if err != nil {
		return nil, err
	}
	return os.NewFile(uintptr(fd), filepath.Join(f.root.Name(), file)), nil
}

// size returns [fs.ErrNotExist] unless the file is a regular one.
func (f *folder) size(file string) (int64, error) {
	var found unix.Stat_t
	err := f.call("statat", file, func(dir int, base string) error {
		return unix.Fstatat(dir, base, &found, unix.AT_SYMLINK_NOFOLLOW)
	})
	if err != nil {
		return 0, err
	}
	if found.Mode&unix.S_IFMT != unix.S_IFREG {
		return 0, fs.ErrNotExist
	}
	return found.Size, nil
}

// remove returns nil if there is no such file.
func (f *folder) remove(file string) error {
	err := f.call("unlinkat", file, func(dir int, base string) error { return unix.Unlinkat(dir, base, 0) })
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

// move renames a file to the name to, which the folder into handles.
func (f *folder) move(file string, into *folder, to string) error {
	toDir, toBase, err := into.enter(to)
	if err != nil {
		return err
	}
	return f.call("renameat", file, func(dir int, base string) error { return unix.Renameat(dir, base, toDir, toBase) })
}
