package backup

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
)

// A platter knows what a disk holds for sure: the bytes of each file and the names in each directory, as of their last
// sync. It keeps all files open, so that no inode is used twice.
type platter struct {
	t      *testing.T
	root   *inode
	inodes map[uint64]*inode
}

type inode struct {
	dir          bool
	name         string            // where it was seen last
	bytes        []byte            // synced
	synced, seen map[string]*inode // of a directory
}

// look records the names that programs see below name. If sync returns true for a name, that file is durable.
func (p *platter) look(name string, sync func(name string) bool) *inode {
	info := must(os.Stat(name))
	number := info.Sys().(*syscall.Stat_t).Ino
	n := p.inodes[number]
	if n == nil {
		f := must(os.Open(name))
		p.t.Cleanup(func() { _ = f.Close() })
		n = &inode{dir: info.IsDir()}
		p.inodes[number] = n
	}
	if n.name, n.seen = name, map[string]*inode{}; n.dir {
		for _, e := range must(os.ReadDir(name)) {
			n.seen[e.Name()] = p.look(filepath.Join(name, e.Name()), sync)
		}
	}
	if sync(name) {
		if n.synced = n.seen; !n.dir {
			n.bytes = must(os.ReadFile(name))
		}
	}
	return n
}

// cut writes what a power cut leaves. The names that were not synced survive in the directories that lucky chooses.
func (p *platter) cut(n *inode, to string, lucky func(name string) bool) {
	if !n.dir {
		ok(p.t, os.WriteFile(to, n.bytes, 0o600))
		return
	}
	ok(p.t, os.Mkdir(to, 0o700))
	names := n.synced
	if lucky(n.name) {
		names = n.seen
	}
	for name, child := range names {
		p.cut(child, filepath.Join(to, name), lucky)
	}
}

// The first backup is killed when its blobs are there, but their names are not synced. The second one relies on them.
// The power fails before each step of both, and at the end.
func TestAPowerCutDamagesNoPoint(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.add(1, "a", "b")
	p := &platter{t: t, inodes: map[uint64]*inode{}}
	p.root = p.look(s.path, func(string) bool { return true })
	left := filepath.Join(t.TempDir(), "left")
	cuts := func(when string, promised int) {
		p.look(s.path, func(string) bool { return false })
		for _, lucky := range []string{"nothing", "/" + dirSnapshots, "/" + dirBlobs, "/" + dirIncoming, "/"} {
			p.cut(p.root, left, func(name string) bool { return strings.Contains(name[len(s.path):]+"/", lucky) })
			when := fmt.Sprintf("a cut %s that spares %s", when, lucky)
			if got := intact(t, left, when); len(got) == 0 || slices.Max(got) < promised {
				t.Fatalf("%s leaves the points %v", when, got)
			}
			ok(t, os.RemoveAll(left))
		}
	}
	first, dead := true, false
	s.step = func(op, name string) error {
		if dead = first && (dead || strings.HasSuffix(name, snapshotInfo)); dead {
			return errors.New("killed")
		}
		cuts("before "+op+" "+name, 1)
		p.look(s.path, func(file string) bool {
			if op == "sync all" {
				return strings.HasPrefix(file, filepath.Join(s.path, name))
			}
			return op == "sync" && file == filepath.Join(s.path, name)
		})
		return nil
	}
	_, err := s.try(1, "b", "c")
	wantError(t, err, "killed")
	first = false
	s.add(1, "b", "c", "d")
	cuts("at the end", 2)
	s.want("bcd", 2)
}
