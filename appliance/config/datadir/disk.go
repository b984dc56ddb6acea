package datadir

import (
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

// diskMark is the file in [Storage] by which a node recognizes the directory of its blobs.
const diskMark = "disk-id"

// A diskRecord is the content of the file storageDisk.
type diskRecord struct {
	ID    string `json:"id"`              // the content of diskMark
	Mount string `json:"mount,omitempty"` // the mount point, if the blobs are on another disk than the data directory
}

// A Disk is what is found at [Storage] at one moment, compared with the record in the data directory.
type Disk struct {
	Info     fs.FileInfo // of the directory; nil if it does not exist
	Recorded bool        // the data directory has a record, which earlier versions did not write
	Ours     bool        // the directory has the mark that the record names
	Foreign  bool        // the directory has another mark
	// Mount is the mount point of the directory, and WasMount the one in the record. Both are "" for the file system of
	// the data directory.
	Mount, WasMount string

	data, id string
	dataInfo fs.FileInfo
}

// LookAtDisk returns what is at [Storage] in the data directory now. It changes nothing.
func LookAtDisk(data string) (Disk, error) {
	d := Disk{data: data}
	dir := filepath.Join(data, Storage)
	d.dataInfo, _ = os.Stat(data) // if this fails, so does Accept
	var record diskRecord
	if b, err := os.ReadFile(filepath.Join(data, storageDisk)); err == nil { // without it, the blobs are compared
		d.Recorded = json.Unmarshal(b, &record) == nil
	} else if NoDescriptors(err) {
		return d, err
	}
	d.id, d.WasMount = record.ID, record.Mount
	var err error
	if d.Mount, err = ownMount(dir); err != nil {
		return d, err
	}
	info, err := os.Stat(dir)
	var mark []byte
	if err == nil {
		d.Info = info
		mark, err = os.ReadFile(filepath.Join(dir, diskMark))
	}
	if errors.Is(err, fs.ErrNotExist) {
		return d, nil
	}
	d.Ours = err == nil && d.Recorded && strings.TrimSpace(string(mark)) == record.ID
	d.Foreign = err == nil && !d.Ours
	return d, err
}

// Unmounted reports whether the blobs were on a disk of their own, and the directory is not on that disk now.
func (d Disk) Unmounted() bool { return d.WasMount != "" && d.Mount != d.WasMount }

// Known reports whether the directory is the recorded one, in the recorded place.
func (d Disk) Known() bool { return d.Ours && d.Mount == d.WasMount }

// Accept records the directory as the one with the blobs of this node. The directory gets a new mark, so that a copy of
// it is not taken for it. A crash before the record is written leaves a directory that must be accepted again.
//
// Accept returns [ErrReplaced] if a disk was mounted or unmounted since [LookAtDisk].
func (d Disk) Accept() error {
	return withPinnedDir(d.data, d.dataInfo, func(data string) error {
		record := diskRecord{ID: d.id, Mount: d.Mount}
		if !d.Ours {
			record.ID = strings.ToLower(rand.Text())
			if err := d.mark(filepath.Join(data, Storage), record.ID); err != nil {
				return err
			}
		}
		b, err := json.Marshal(record)
		if err != nil {
			return fmt.Errorf("write %s: %w", storageDisk, err)
		}
		return writeFile(data, storageDisk, string(b)+"\n")
	})
}

// mark writes id into the directory of the blobs, and creates that directory if there was none.
func (d Disk) mark(dir, id string) error {
	write := func(dir string) error { return writeFile(dir, diskMark, id+"\n") }
	if d.Info != nil {
		return withPinnedDir(dir, d.Info, write)
	}
	if err := makeDir(dir); err != nil {
		return err
	}
	return write(dir)
}

// AcceptDisk is [Disk.Accept] for the directory that is at [Storage] now.
func AcceptDisk(data string) error {
	d, err := LookAtDisk(data)
	if err != nil {
		return err
	}
	return d.Accept()
}
