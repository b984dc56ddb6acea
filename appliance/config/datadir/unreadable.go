package datadir

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"skerry.dev/skerry/appliance/plain"
)

// unreadableMax limits the number of files in the list. One command repairs all of them.
const unreadableMax = 100

// UnreadableFiles lists files of the data directory that this process cannot read, because a command that root ran
// created them. It is safe for concurrent use. The zero value is empty.
type UnreadableFiles struct {
	mu    sync.Mutex // guards files
	files []string
}

// Look searches the data directory and replaces the list. On a large directory this takes minutes, so requests must not
// call it.
func (u *UnreadableFiles) Look(ctx context.Context, data string) error {
	var files []string
	err := Unreadable(ctx, data, func(path string) bool {
		files = append(files, path)
		return len(files) < unreadableMax
	})
	u.mu.Lock()
	defer u.mu.Unlock()
	u.files = files
	return err
}

// Now returns the files in the list that are still unreadable.
func (u *UnreadableFiles) Now() []string {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.files = slices.DeleteFunc(u.files, func(path string) bool { return readable(path) })
	return slices.Clone(u.files)
}

// Unreadable calls found for each file and directory below data that this process cannot read. It stops when found
// returns false. It leaves out lost+found, which belongs to root.
func Unreadable(ctx context.Context, data string, found func(path string) bool) error {
	batch := &accessBatch{found: found}
	visit := func(path string, e fs.DirEntry, err error) error {
		switch {
		case ctx.Err() != nil:
			return ctx.Err()
		case err == nil && e.IsDir() && e.Name() == LostAndFound:
			return fs.SkipDir
		case errors.Is(err, fs.ErrPermission):
			batch.denied = append(batch.denied, path)
		case err != nil && !errors.Is(err, fs.ErrNotExist):
			return err
		case err == nil && e.Type().IsRegular():
			batch.add(path)
		}

		if len(batch.files) == accessBatchMax && !batch.check(ctx) {
			return fs.SkipAll
		}
		return nil
	}

	for _, root := range trees(data) {
		err := filepath.WalkDir(root, visit)
		more := batch.check(ctx)
		if err := cmp.Or(err, ctx.Err()); err != nil {
			return fmt.Errorf("look for files that cannot be read: %w", err)
		}
		if !more {
			break
		}
	}
	return nil
}

// trees returns the directories with the files of a data directory, for programs that follow no links.
func trees(data string) []string {
	if resolved, err := resolve(data); err == nil {
		data = resolved
	}
	all := []string{data}
	for _, name := range []string{Storage, Meta, Raft, TLS} {
		if dir, err := resolve(filepath.Join(data, name)); err == nil && !strings.HasPrefix(dir, data+"/") {
			all = append(all, dir)
		}
	}
	return all
}

// GiveBack returns the instruction to make the files readable again.
func GiveBack(data string) string {
	all := trees(data)
	chown := []string{"chown", "-R", "--reference=" + filepath.Join(all[0], nodeID)}
	return "run, as root, " + plain.Command(append(chown, all...)...)
}
