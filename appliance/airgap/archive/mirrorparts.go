package archive

import (
	"fmt"
	"path"
	"path/filepath"
	"slices"

	"skerry.dev/skerry/appliance/lazy"
)

// mirrorPart matches the names of the parts of an archive of oc-mirror v2. Each part is a complete tar archive.
var mirrorPart = lazy.Regexp(`^mirror_\d{6}\.tar$`)

// openMirrorParts searches all parts in a directory, after the user has named one of them.
func (c *collector) openMirrorParts(from *directory, at searchLocation) (fresh bool, err error) {
	t := newTree(&c.places)
	for _, name := range from.names() {
		if !mirrorPart().MatchString(name) || !c.isFirstVisit(filepath.Join(from.dir, name)) {
			continue
		}
		f, err := from.file(name)
		if err == nil {
			err = t.add(f)
		}
		if err != nil {
			return true, err
		}
		fresh = true
	}
	c.search(t, at)
	return fresh, nil
}

// unpackMirror adds the files in the tree's mirror_*.tar to it, because oc-mirror splits one archive into these.
func (t *tree) unpackMirror(turns *streamSlots) error {
	var parts []*file
	for name, f := range t.files {
		if is, _ := path.Match("mirror_*.tar", name); is && !f.used { // the pattern is valid
			parts, f.used = append(parts, f), true
		}
	}
	slices.SortFunc(parts, func(x, y *file) int { return x.place - y.place })
	for _, f := range parts {
		err := f.from.outer().chargeArchive()
		if err == nil {
			err = t.unpack([]*file{f}, turns)
		}
		if err != nil {
			return fmt.Errorf("%s: %w", path.Base(f.name), err)
		}
	}
	t.resolve()
	return t.checkMirrorParts(parts)
}

// checkMirrorParts returns an error if an archive of oc-mirror v2 lacks a part. Its configuration comes last. A load of
// the other parts would publish catalogs that are not filtered, or that lack their operators.
func (t *tree) checkMirrorParts(parts []*file) error {
	var names []string
	for _, f := range parts {
		if name := path.Base(f.name); mirrorPart().MatchString(name) {
			names = append(names, name)
		}
	}
	expected := len(names)
	if made, _ := t.mirrorTimes(""); made.IsZero() && expected > 0 {
		expected++
	}
	for n := 1; n <= expected; n++ {
		if name := fmt.Sprintf("mirror_%06d.tar", n); !slices.Contains(names, name) {
			return fmt.Errorf("this archive of oc-mirror is incomplete, because %s is missing: copy all its parts into "+
				"one directory, or run oc-mirror again", name)
		}
	}
	return nil
}
