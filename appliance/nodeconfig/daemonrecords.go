package nodeconfig

import (
	"bytes"
	"errors"
	"fmt"
	"path"
	"path/filepath"
	"slices"
)

// daemonRecords has the records of each DaemonSet, in a directory with the name of its registry's namespace. A pod has
// its own directory mounted at [records].
const daemonRecords = "/var/lib/skerry-machines"

// daemonSets returns the machine as each DaemonSet sees it that has records for a runtime.
func (m Machine) daemonSets(r Runtime) (all []Machine) {
	if m.inPod {
		return nil
	}
	for _, dir := range glob(filepath.Join("/", m.Root), daemonRecords+"/*") {
		d := Machine{Root: m.Root, namespace: filepath.Base(dir)}
		if paths, err := d.known(r); err != nil || len(paths) > 0 {
			all = append(all, d)
		}
	}
	return all
}

// daemonSetNotes returns a note for each mirror that a DaemonSet has written.
func (m Machine) daemonSetNotes(r Runtime) (notes []string) {
	for _, d := range m.daemonSets(r) {
		paths, err := d.known(r)
		if err != nil {
			notes = append(notes, err.Error())
		}
		for _, file := range paths {
			if path.Base(file) == "hosts.toml" {
				notes = append(notes, fmt.Sprintf("%s belongs to the DaemonSet of the registry in the namespace %s: "+
					"change machines.mirrors there, or first run skerry node-config --remove if it is gone", file, d.namespace))
			}
		}
	}
	return notes
}

// withoutDaemonSets returns the content that a file would have if no DaemonSet had written it.
func (m Machine) withoutDaemonSets(r Runtime, file string, have []byte) ([]byte, error) {
	for _, d := range m.daemonSets(r) {
		ours, _ := read(d.record(r, "ours", file)) // Judge reports unreadable records
		if ours != nil && same(ours, have) {
			return read(d.record(r, "before", file))
		}
	}
	return have, nil
}

// shareWithDaemonSets tells each DaemonSet that has the same file what it must leave behind at its removal. A pod
// cannot notice a change that gives the file the pod's own content, or that deletes it.
func (m Machine) shareWithDaemonSets(w *undoWriter, r Runtime, j fileChange) error {
	for _, d := range m.daemonSets(r) {
		record := d.record(r, "ours", j.path)
		if j.left || !exists(record) {
			continue
		}
		if err := w.put(d.record(r, "before", j.path), j.want, record); err != nil {
			return err
		}
	}
	return nil
}

// adoptRecords moves the records of a DaemonSet to those of m.
func (m Machine) adoptRecords(d Machine, r Runtime) error {
	paths, err := d.known(r)
	for _, file := range paths {
		err = errors.Join(err, m.adoptRecord(d, r, file))
	}
	return err
}

// adoptRecord moves the records of one file. If both have written the file, each may have recorded the other's content
// as the original. Such content must not come back.
func (m Machine) adoptRecord(d Machine, r Runtime, file string) (err error) {
	content := func(name string) []byte {
		text, failed := read(name)
		err = errors.Join(err, failed)
		return text
	}
	target := filepath.Join("/", m.Root, file)
	ours, before := content(d.record(r, "ours", file)), content(d.record(r, "before", file))
	if own := content(m.record(r, "ours", file)); own != nil {
		originals := slices.DeleteFunc([][]byte{before, content(m.record(r, "before", file))}, func(text []byte) bool {
			return text == nil || same(text, ours) || same(text, own) || bytes.HasPrefix(text, []byte(Mark))
		})
		before = nil
		if len(originals) > 0 {
			before = originals[0]
		}
		if same(content(target), own) {
			ours = own
		}
	}
	if err != nil {
		return err
	}

	var w undoWriter
	for _, f := range []File{
		{Path: m.record(r, "before", file), Content: before},
		{Path: m.record(r, "ours", file), Content: ours},
		{Path: d.record(r, "ours", file)},
		{Path: d.record(r, "before", file)},
	} {
		if err := w.put(f.Path, f.Content, target); err != nil {
			return errors.Join(err, w.undo())
		}
	}
	return nil
}
