package service

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"

	"golang.org/x/sys/unix"

	"skerry.dev/skerry/appliance/config/datadir"
	"skerry.dev/skerry/appliance/plain"
)

// CheckRead returns an error with the remedy if the registry is not allowed to read a file. It does not report a file
// that is only missing.
func (u Unit) CheckRead(file string) error {
	if u.hidden(file) {
		return fmt.Errorf("the service cannot see %s: copy the file to /etc/skerry, or %s",
			file, datadir.SandboxReadRemedy(file))
	}
	if !errors.Is(access(file, unix.R_OK), fs.ErrPermission) || u.bypasses(file) {
		return nil
	}
	name, group := names()
	if dir := closedDir(file); dir != "" {
		return fmt.Errorf("the user %s cannot enter %s: use a copy, made with %s", name, dir,
			plain.Command("install", "-m", "640", "-g", group, file, "/etc/skerry/"))
	}
	return fmt.Errorf("the user %s cannot read %s: run %s and %s", name, file,
		plain.Command("chgrp", group, file), plain.Command("chmod", "640", file))
}

// CheckAppend is [Unit.CheckWrite] for a file, which the registry creates if it is missing.
func (u Unit) CheckAppend(file string) error {
	target := datadir.Target(file)
	info, err := os.Stat(file)
	switch {
	case err != nil:
		return u.CheckWrite(filepath.Dir(target))
	case !info.Mode().IsRegular(): // for example /dev/stdout
		return nil
	}
	if err := u.checkSandbox(target, filepath.Dir(target)); err != nil {
		return err
	}
	if errors.Is(access(file, unix.W_OK), fs.ErrPermission) {
		name, _ := names()
		return fmt.Errorf("the user %s cannot write %s: run %s", name, file, plain.Command("chown", name+":", file))
	}
	return nil
}

// CheckWrite returns an error with the remedy if the registry is not allowed to create dir, or files in it.
func (u Unit) CheckWrite(dir string) error {
	dir = datadir.Target(dir)
	sandbox := u.checkSandbox(dir, dir)
	if u.hidden(dir) || u.bypasses(dir) || !errors.Is(access(existing(dir), unix.W_OK|unix.X_OK), fs.ErrPermission) {
		return sandbox
	}
	name, group := names()
	remedy := "give it a directory of its own, for example with " +
		plain.Command("install", "-d", "-o", name, "-g", group, "-m", "700", ownDir(dir))
	if closed := closedDir(dir); closed != "" {
		remedy = "run " + plain.Command("chmod", "o+x", closed)
	}
	if sandbox != nil && ownDir(dir) == dir {
		remedy += "; then " + datadir.SandboxRemedy(dir)
	}
	return fmt.Errorf("the user %s cannot write in %s: %s", name, dir, remedy)
}

// checkSandbox returns an error if the sandbox keeps the service from writing path. The remedy opens dir.
func (u Unit) checkSandbox(path, dir string) error {
	if u.hidden(path) {
		return fmt.Errorf("the service cannot see %s: %s", path, datadir.SandboxRemedy(dir))
	}
	if u.protects(path) {
		return fmt.Errorf("%s is read-only for the service: %s", path, datadir.SandboxRemedy(dir))
	}
	if hint := datadir.SandboxHint(dir, access(existing(path), unix.W_OK)); hint != "" {
		return fmt.Errorf("%s is read-only for the service%s", path, hint)
	}
	return nil
}

func (u Unit) hidden(path string) bool { return datadir.Hidden(path) || u.hides(datadir.Target(path)) }

// bypasses reports whether the service reaches path by a bind mount, past a directory that this process cannot enter.
func (u Unit) bypasses(path string) bool {
	closed := closedDir(path)
	return closed != "" && u.hides(closed) && !u.hides(datadir.Target(path))
}

// ownDir returns dir, or a subdirectory if dir is one of the system, which must keep its owner.
func ownDir(dir string) string {
	if slices.Contains([]string{"/", "/etc", "/home", "/mnt", "/opt", "/run", "/srv", "/var", "/var/lib", "/var/log"}, dir) {
		return filepath.Join(dir, "skerry")
	}
	return dir
}

// existing returns an absolute path, or its nearest parent that exists.
func existing(path string) string {
	for errors.Is(access(path, unix.F_OK), fs.ErrNotExist) && path != "/" {
		path = filepath.Dir(path)
	}
	return path
}

// closedDir returns the first directory on the way to path that this user cannot enter, or "".
func closedDir(path string) (closed string) {
	for dir := filepath.Dir(datadir.Target(path)); dir != "/"; dir = filepath.Dir(dir) {
		if errors.Is(access(dir, unix.X_OK), fs.ErrPermission) {
			closed = dir
		}
	}
	return closed
}

func access(path string, mode uint32) error {
	return unix.Faccessat(unix.AT_FDCWD, path, mode, unix.AT_EACCESS)
}

// names returns the user and the group of this process, as names or else as numbers.
func names() (name, group string) {
	name, group = strconv.Itoa(os.Geteuid()), strconv.Itoa(os.Getegid())
	if u, err := user.LookupId(name); err == nil {
		name = u.Username
	}
	if g, err := user.LookupGroupId(group); err == nil {
		group = g.Name
	}
	return name, group
}
