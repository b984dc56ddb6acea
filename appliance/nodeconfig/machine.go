package nodeconfig

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"skerry.dev/skerry/appliance/plain"
)

// A Machine is the file system into which plans are installed. For each file, it records the previous content and the
// content that this package has added.
type Machine struct {
	Root string // the absolute path that stands for /, such as the root of an OS image; "" means /
	// DockerdFlags are the arguments of the running dockerd.
	DockerdFlags []string

	namespace string         // if set, the records are those of this namespace's DaemonSet
	inPod     bool           // the records of skerry node-config are out of sight
	podman    PodmanVersions // [Machine.Judge] sets it
}

// records is the directory for the records. It has two trees for each runtime, before and ours. They hold copies of the
// files under their full paths.
const records = "/var/lib/skerry-node-config"

// Runtimes returns the runtimes whose configuration directory exists on the machine.
func (m Machine) Runtimes() []Runtime {
	homes := map[Runtime][]string{
		Containerd: {"/etc/containerd"}, Podman: {adminDir, vendorDir}, Docker: {"/etc/docker"},
		K3s: {"/etc/rancher/k3s"}, RKE2: {"/etc/rancher/rke2"}, K0s: {"/etc/k0s"},
	}
	return slices.DeleteFunc(Runtimes(), func(r Runtime) bool {
		return !slices.ContainsFunc(homes[r], func(dir string) bool {
			st, err := os.Stat(filepath.Join("/", m.Root, dir))
			return err == nil && st.IsDir()
		})
	})
}

// Installed returns the runtimes for which a plan is installed, by this program or by a DaemonSet.
func (m Machine) Installed() []Runtime {
	return slices.DeleteFunc(Runtimes(), func(r Runtime) bool {
		paths, err := m.known(r)
		return err == nil && len(paths) == 0 && len(m.daemonSets(r)) == 0 // Install or Remove will report the error
	})
}

// A Change describes the outcome for one file.
type Change struct {
	Path string
	Done string // the outcome, in words for people
}

// The values of [Change.Done].
const (
	written  = "written"
	restored = "restored"
	removed  = "removed"
	// Unchanged means that the file already had the wanted content.
	Unchanged = "unchanged"
	// Left means that the file was not restored. It was edited after the installation, and the edits cannot be separated
	// from the installed content.
	Left = "left as it is: it was changed since"
)

// Install writes the files of a plan, and restores the files that only an earlier plan had. It is idempotent. Then it
// calls check, unless check is nil. If check or any other step fails, Install undoes all its changes.
func (m Machine) Install(p Plan, check func() error) ([]Change, error) {
	return m.reconcileFiles(p.Runtime, p.Files, check)
}

// Remove restores the files of a runtime to their state before the first Install. In shared files, it keeps the changes
// that other programs have made since. It also removes what DaemonSets have written.
func (m Machine) Remove(r Runtime) ([]Change, error) {
	daemonSets := m.daemonSets(r)
	for _, d := range daemonSets {
		if err := m.adoptRecords(d, r); err != nil {
			return nil, err
		}
	}
	changes, err := m.reconcileFiles(r, nil, nil)
	if err != nil || len(daemonSets) == 0 || len(m.Installed()) > 0 { // other files may need the addresses
		return changes, err
	}
	more, err := m.removeAddresses("")
	return append(changes, more...), err
}

// reconcileFiles installs the wanted files of a runtime, and restores all its other recorded files.
func (m Machine) reconcileFiles(r Runtime, wanted []File, check func() error) ([]Change, error) {
	jobs, err := m.jobs(r, wanted)
	if err != nil {
		return nil, fmt.Errorf("nothing was written:\n%w", err)
	}
	return m.apply(r, jobs, check)
}

// apply carries out all changes or none.
func (m Machine) apply(r Runtime, jobs []fileChange, check func() error) (changes []Change, err error) {
	var w undoWriter
	defer func() {
		if err != nil {
			err = errors.Join(err, w.undo())
			changes = nil
		}
	}()
	for _, j := range keepNeededCAs(jobs) {
		if err := m.do(&w, r, j); err != nil {
			return nil, err
		}
		if err := m.shareWithDaemonSets(&w, r, j); err != nil {
			return nil, err
		}
		changes = append(changes, Change{Path: filepath.Join(m.Root, j.path), Done: j.done()})
	}
	if check != nil {
		return changes, check()
	}
	return changes, nil
}

// A fileChange is the planned change of one file, from the content have to the content want. A nil content means no
// file.
type fileChange struct {
	path       string
	have, want []byte
	base       []byte // have without the content of this package
	ours       []byte
	left       bool
	original   string // see [File]
}

func (c fileChange) done() string {
	switch {
	case c.left:
		return Left
	case same(c.have, c.want):
		return Unchanged
	case c.ours != nil:
		return written
	case c.want == nil:
		return removed
	}
	return restored
}

// jobs plans the change of each file that is wanted or was installed earlier. It writes nothing.
func (m Machine) jobs(r Runtime, wanted []File) (jobs []fileChange, err error) {
	known, err := m.known(r)
	if err != nil {
		return nil, err
	}
	for _, f := range wanted {
		if f.Optional && m.configured(filepath.Dir(f.Path)) {
			continue
		}
		j, failed := m.job(r, f)
		jobs = append(jobs, j)
		err = errors.Join(err, failed)
		known = slices.DeleteFunc(known, func(path string) bool { return path == f.Path })
	}
	for _, path := range known {
		j, failed := m.job(r, File{Path: path})
		jobs = append(jobs, j)
		err = errors.Join(err, failed)
	}
	return jobs, err
}

// keepNeededCAs drops the removal of a CA file if an edited mirror remains that needs it. Its pulls would fail.
func keepNeededCAs(jobs []fileChange) []fileChange {
	return slices.DeleteFunc(slices.Clone(jobs), func(ca fileChange) bool {
		withdrawn := ca.ours == nil && !ca.left
		return withdrawn && slices.ContainsFunc(jobs, func(j fileChange) bool { return j.left && j.needsCA(ca.path) })
	})
}

// needsCA reports whether the changed file has a mirror that depends on a CA file.
func (c fileChange) needsCA(file string) bool {
	dir := filepath.Dir(file)
	if c.path == podmanFile {
		return bytes.Contains(c.want, []byte(`"`+filepath.Base(dir)+"/"))
	}
	if !slices.Contains([]string{".crt", ".pem"}, filepath.Ext(file)) || filepath.Base(c.path) != "hosts.toml" {
		return false
	}

	name := filepath.Base(file) // the end of each path that leads to the file
	if filepath.Dir(c.path) != dir {
		name = filepath.Join(filepath.Base(dir), name)
	}
	return bytes.Contains(c.want, []byte(name))
}

// configured reports whether the directory for a host has settings that this package has not written.
func (m Machine) configured(dir string) bool {
	dir = filepath.Join("/", m.Root, dir)
	files, _ := os.ReadDir(dir) // a missing directory has no settings
	hosts, _ := read(filepath.Join(dir, "hosts.toml"))
	return len(files) > 0 && !bytes.HasPrefix(hosts, []byte(Mark))
}

// known returns the paths of the installed files of a runtime, from the records.
func (m Machine) known(r Runtime) (paths []string, err error) {
	dir := m.record(r, "ours", "")
	err = filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err == nil && d.Type().IsRegular() {
			paths = append(paths, strings.TrimPrefix(path, dir))
		}
		return err
	})
	if errors.Is(err, fs.ErrNotExist) {
		err = nil
	}
	return paths, err
}

func (m Machine) record(r Runtime, tree, path string) string {
	if m.namespace != "" {
		return filepath.Join("/", m.Root, daemonRecords, m.namespace, string(r), tree, path)
	}
	return filepath.Join("/", m.Root, records, string(r), tree, path)
}

// job plans the change of one file. If f.Content is nil, the file is no longer wanted.
func (m Machine) job(r Runtime, f File) (fileChange, error) {
	j := fileChange{path: f.Path, ours: f.Content, original: f.original}
	have, err := read(filepath.Join("/", m.Root, f.Path))
	if err != nil {
		return j, err
	}
	j.have, j.base = have, have
	ours, err := read(m.record(r, "ours", f.Path))
	if err != nil {
		return j, err
	}
	if ours == nil {
		if j.base, err = m.withoutDaemonSets(r, f.Path, have); err != nil {
			return j, err
		}
	} else {
		before, err := read(m.record(r, "before", f.Path))
		if err != nil {
			return j, err
		}
		if j.base, j.left, err = contentWithoutOurs(have, before, File{Path: f.Path, Content: ours}); err != nil {
			return j, err
		}
	}
	switch {
	case f.Content == nil:
		j.want = j.base
	case f.Shared():
		j.left = false
		j.want, err = f.merge(j.base)
	default:
		j.left, j.want = false, f.Content
		marked := bytes.HasPrefix(f.Content, []byte(Mark))
		switch {
		case marked && ours == nil && !m.inPod && supersedes(f.Content, have):
			j.base = nil // this package wrote the file, but the records are lost
		case marked && j.base != nil && !bytes.HasPrefix(j.base, []byte(Mark)):
			err = fmt.Errorf("%s was not written by skerry and is left unchanged: move it away first, "+
				"unless pulls need its settings", f.Path)
		}
	}
	return j, err
}

// contentWithoutOurs returns the content that a file would have without ours. left is true if the file is not shared
// and was edited after the installation. Such a file now belongs to the administrator.
func contentWithoutOurs(have, before []byte, ours File) (base []byte, left bool, err error) {
	after := ours.Content
	if ours.Shared() {
		if after, err = ours.merge(before); err != nil {
			return nil, false, err
		}
	}
	switch {
	case bytes.Equal(have, after):
		return before, false, nil
	case ours.Shared() && have != nil:
		base, err = ours.without(have)
		return base, false, err
	case have == nil:
		return before, false, nil
	case caLink().MatchString(ours.Path): // it has changed with its original
		if before == nil {
			return nil, false, nil
		}
		return have, false, nil
	}
	return have, true, nil
}

// do carries out a change. It writes the records before the file, and removes them after the file. So a crash in
// between only leaves extra records, which the next run corrects.
func (m Machine) do(w *undoWriter, r Runtime, j fileChange) error {
	if j.ours == nil && j.left {
		return nil
	}
	target := filepath.Join("/", m.Root, j.path)
	before := m.record(r, "before", j.path)
	ours := m.record(r, "ours", j.path)
	steps := []struct {
		path    string
		content []byte
		like    string
	}{{before, j.base, target}, {ours, j.ours, target}, {target, j.want, ""}}
	if j.ours == nil {
		steps[0], steps[2] = steps[2], steps[0]
		steps[0].like, steps[2].content = before, nil
	}
	for _, s := range steps {
		if err := w.put(s.path, s.content, s.like); err != nil {
			return err
		}
	}
	if j.original != "" {
		return replaceWithLink(target, j.original, j.want)
	}
	return nil
}

// fileBytesMax limits the size of a runtime's configuration file. One mirror takes about 150 bytes.
const fileBytesMax = 4 << 20

// read returns the content of a file, or nil if the file does not exist.
func read(name string) ([]byte, error) {
	b, err := plain.ReadBytes(name, fileBytesMax)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil, nil
	case b == nil && err == nil:
		return []byte{}, nil
	}
	return b, err
}

// same reports whether two contents are equal. A missing file (nil) differs from an empty file.
func same(a, b []byte) bool { return (a == nil) == (b == nil) && bytes.Equal(a, b) }
