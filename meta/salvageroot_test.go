package meta_test

import (
	"bytes"
	"encoding/binary"
	"path/filepath"
	"slices"
	"testing"

	"skerry.dev/skerry/meta"
)

// These tests select pages by their role, because no seed repeats a layout.

// rootPages returns the pages of the root bucket, in the newest state of a file.
func rootPages(file []byte) [][]byte {
	const (
		rootAt, transactionAt = 32, 64 // in a meta page
		flagsAt, countAt      = 8, 10  // in each page
		firstChildAt, element = 24, 16 // in a branch
		branchFlag            = 1
	)
	order := binary.NativeEndian
	pageAt := func(number []byte) []byte { return file[order.Uint64(number)*page:][:page] }

	metaPage := file
	if order.Uint64(file[page+transactionAt:]) > order.Uint64(file[transactionAt:]) {
		metaPage = file[page:]
	}

	top := pageAt(metaPage[rootAt:])
	pages := [][]byte{top}
	if order.Uint16(top[flagsAt:]) == branchFlag {
		for i := range int(order.Uint16(top[countAt:])) {
			pages = append(pages, pageAt(top[firstChildAt+element*i:]))
		}
	}
	return pages
}

// laterRootPages returns the root of a push after the last checkpoint.
func (x *wreck) laterRootPages() [][]byte {
	checkpoint := read(x.t, filepath.Join(x.dir, "CURRENT"))
	w := fragile(x.t, x.dir, meta.Seam{})
	w.push(realImage(1000))
	w.stop()

	write(x.t, filepath.Join(x.dir, "CURRENT"), checkpoint)
	return rootPages(read(x.t, filepath.Join(x.dir, firstFile)))
}

func TestSalvageKeepsAllTagsAfterEachFaultOfTheRoot(t *testing.T) {
	const numberBytes = 8 // a page begins with its number
	x := newWreck(t, 240)
	later := x.laterRootPages()

	cut := bytes.Clone(x.file) // of the later push, only the root has reached the disk
	for _, p := range later {
		cut = binary.NativeEndian.AppendUint64(cut, uint64(len(cut)/page))
		cut = append(cut, p[numberBytes:]...)
	}

	faults := slices.Concat([][]byte{make([]byte, page)}, rootPages(x.older), later)
	for name, intact := range map[string][]byte{"stop": x.file, "power cut": cut} {
		for i := range rootPages(intact) {
			for j, fault := range faults {
				file := bytes.Clone(intact)
				copy(rootPages(file)[i][numberBytes:], fault[numberBytes:])

				w, result, err := x.salvage(file)
				if err != nil {
					t.Fatalf("%s, page %d, fault %d: %v", name, i, j, err)
				}
				if lost := x.lost(w); len(lost) > 0 || result.Index != uint64(len(x.log)) {
					t.Errorf("%s, page %d, fault %d: %d tags are lost at entry %d", name, i, j, len(lost), result.Index)
				}
				w.must(w.Close())
			}
		}
	}
}

// A lost write, or a copy of a running node's files, can leave CURRENT older than the database.
func TestSalvageKeepsAnIntactStateAfterTheCheckpoint(t *testing.T) {
	x := newWreck(t, 150)
	checkpoint := read(t, filepath.Join(x.dir, "CURRENT"))

	for i := range 6 {
		w := fragile(t, x.dir, meta.Seam{})
		w.push(realImage(1000 + i))
		w.stop()
		current, file := read(t, filepath.Join(x.dir, "CURRENT")), read(t, filepath.Join(x.dir, firstFile))

		write(t, filepath.Join(x.dir, "CURRENT"), checkpoint)
		salvaged, result, err := x.salvage(file)
		if err != nil {
			t.Fatal(err)
		}
		if want := int64(len(x.images) + i + 1); result.Tags != want || len(result.Damaged) > 0 {
			t.Errorf("after %d later pushes: %d tags, want %d; damaged %v", i+1, result.Tags, want, result.Damaged)
		}

		salvaged.must(salvaged.Close())
		write(t, filepath.Join(x.dir, "CURRENT"), current)
	}
}

// A checkpoint that has its root was synced as a whole. A later state can lack any page, also that of the secrets.
func TestSalvageOffersNoLaterStateWithCorruptSettingsIfTheCheckpointHasItsRoot(t *testing.T) {
	for corruptInBoth, isOffered := range map[string]bool{"format": true, "x$y": false} {
		x := newWreck(t, 4) // so small that the root's pages have the tags
		later := x.laterRootPages()

		file := bytes.ReplaceAll(read(t, filepath.Join(x.dir, firstFile)), []byte("v3"), []byte("v\xe3"))
		for i, p := range rootPages(file) {
			copy(p, later[i])
		}
		file = bytes.ReplaceAll(file, []byte(corruptInBoth), bytes.ToUpper([]byte(corruptInBoth)))

		w, result, err := x.salvage(file)
		if err != nil || result.MayBeOutdated != isOffered {
			t.Fatalf("%s is corrupt: result %+v, error %v", corruptInBoth, result, err)
		}
		w.must(w.Close())
	}
}
