package nodeconfig

import (
	"cmp"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
)

// SetAddress makes /etc/hosts resolve a name to this address alone. It writes in place, because a pod has only that
// file mounted. It never empties the file, because a full disk or a crash would then lose the machine's other names.
func (m Machine) SetAddress(name string, address netip.Addr) (Change, error) {
	change := Change{Path: filepath.Join("/", m.Root, "etc/hosts"), Done: Unchanged}
	f, err := os.OpenFile(change.Path, os.O_WRONLY, 0)
	if err != nil {
		return change, err
	}
	defer f.Close()
	if err := syscall.Flock(int(f.Fd()), syscall.LOCK_EX); err != nil { // another registry may write its name now
		return change, fmt.Errorf("lock %s: %w", change.Path, err)
	}
	have, err := read(change.Path)
	if err != nil {
		return change, err
	}
	want := withAddress(string(have), name, address)
	if want == string(have) {
		return change, nil
	}
	if _, err := f.WriteString(want); err != nil {
		return change, err
	}
	change.Done = written
	return change, cmp.Or(f.Truncate(int64(len(want))), f.Sync())
}

// withAddress returns the text of a hosts file in which name has this address and no other. Other names are kept.
func withAddress(hosts, name string, address netip.Addr) string {
	isName := func(field string) bool { return strings.EqualFold(field, name) }
	var b strings.Builder
	found := false
	for line := range strings.Lines(hosts) {
		line = strings.TrimSuffix(line, "\n")
		entry, _, _ := strings.Cut(line, "#")
		fields := strings.Fields(entry)
		switch {
		case !slices.ContainsFunc(fields, isName):
		case fields[0] == address.String():
			found = true
		default:
			fields = slices.DeleteFunc(fields, isName)
			if len(fields) < 2 {
				continue
			}
			line = strings.TrimSpace(strings.Join(fields, " ") + " " + line[len(entry):])
		}
		b.WriteString(line + "\n")
	}
	if !found {
		fmt.Fprintf(&b, "%s %s # skerry node-sync\n", address, name)
	}
	return b.String()
}
