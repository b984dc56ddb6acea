package revocations

import (
	"crypto/cipher"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/appliance/cluster/history"
	"skerry.dev/skerry/meta"
)

const (
	// restoredPrefix and an index name an empty secret for each snapshot from which the registry was restored.
	restoredPrefix = "restored-from/"
	// startPrefix, that index and a number name the pieces of the inForce with which the restored registry began.
	startPrefix     = "restored-access/"
	startPieceBytes = 32 << 10 // a secret has at most 64 KiB
)

// ErrUnreadable is returned for a file that is corrupt, or belongs to another registry.
var ErrUnreadable = errors.New("the file of revocations is corrupt, or belongs to another registry")

// A File has what was in force in a registry. Only its position can be read without the registry's metadata.
type File struct {
	Written      time.Time       `json:"written"`
	History      history.History `json:"history"`
	RestoredFrom []uint64        `json:"restoredFrom,omitempty"` // the indexes of the snapshots of all restores
	Sealed       []byte          `json:"sealed"`                 // an inForce
}

// NewFile returns the file for the present state of db. The caller must have read past before the call.
func NewFile(db *meta.DB, past history.History, now time.Time) (File, error) {
	f := File{Written: now, History: past}
	restores, err := db.Secrets(restoredPrefix)
	if err != nil {
		return f, err
	}
	for _, name := range restores {
		if index, err := strconv.ParseUint(strings.TrimPrefix(name, restoredPrefix), 10, 64); err == nil {
			f.RestoredFrom = append(f.RestoredFrom, index)
		}
	}

	key, sealer, err := keysOf(db)
	if err != nil {
		return f, err
	}
	present, err := readInForce(db, key)
	if err != nil {
		return f, err
	}
	present.Index = past.Index
	if len(f.RestoredFrom) > 0 {
		if present.Start, err = readStart(db, slices.Max(f.RestoredFrom)); err != nil {
			return f, err
		}
	}

	text, err := json.Marshal(present)
	f.Sealed = sealer.Seal(nil, nil, text, nil)
	return f, err
}

// keysOf returns the key for fingerprints, and the cipher for files. No rotation changes them, so every snapshot of a
// registry opens its files.
func keysOf(db *meta.DB) (key []byte, sealer cipher.AEAD, err error) {
	if key, err = db.Secret(auth.SigningKeySecret); err != nil {
		return nil, nil, fmt.Errorf("read the key for revocations: %w", err)
	}
	sealer, err = auth.NewSealer(key, "revocations")
	return key, sealer, err
}

// open returns the content of the file, or [ErrUnreadable].
func (f File) open(sealer cipher.AEAD) (present inForce, err error) {
	text, err := sealer.Open(nil, nil, f.Sealed, nil)
	if err != nil {
		return present, ErrUnreadable
	}
	if json.Unmarshal(text, &present) != nil || present.Index != f.History.Index {
		return present, ErrUnreadable
	}
	return present, nil
}

// Follows reports whether the state in the file has developed from the state at an index of another history. Only then
// does the absence of a token mean that it was deleted.
//
// A restore continues a snapshot, and then skips many indexes. So the file of a restored registry follows only the
// states up to that snapshot:
//
//	original   10 ──── 20 ──── 30
//	restored           20 ╌╌ skip ╌╌ file      follows 10 and 20, but not 30
func (f File) Follows(past history.History, index uint64) bool {
	reachedWithoutSkip := func(later uint64) bool { return index <= later && later-index < history.RestoreSkip/2 }
	reached := reachedWithoutSkip(f.History.Index) || slices.ContainsFunc(f.RestoredFrom, reachedWithoutSkip)
	return reached && f.History.Contains(past)
}

// Replaces reports whether f has a later state than other, in the same history.
func (f File) Replaces(other File) bool {
	return f.History.Index > other.History.Index && f.Follows(other.History, other.History.Index)
}

// RecordRestore notes in a restored database the index of its snapshot, and the access with which it begins.
func RecordRestore(db *meta.DB) error {
	index, _ := db.Position()
	if err := db.ResetSecret(fmt.Sprint(restoredPrefix, index), []byte{}); err != nil {
		return err
	}

	key, _, err := keysOf(db)
	if errors.Is(err, meta.ErrNotFound) { // the registry has never had a login
		return nil
	}
	if err != nil {
		return err
	}
	start, err := readInForce(db, key)
	if err != nil {
		return err
	}
	text, err := json.Marshal(start)
	if err != nil {
		return err
	}

	for n, piece := range slices.Collect(slices.Chunk(text, startPieceBytes)) {
		if err := db.ResetSecret(fmt.Sprintf("%s%d/%06d", startPrefix, index, n), piece); err != nil {
			return err
		}
	}
	return nil
}

// readStart returns the access that [RecordRestore] has stored, or nil.
func readStart(db *meta.DB, index uint64) (start *inForce, err error) {
	names, err := db.Secrets(fmt.Sprintf("%s%d/", startPrefix, index))
	if err != nil || len(names) == 0 {
		return nil, err
	}

	var text []byte
	for _, name := range names {
		piece, err := db.Secret(name)
		if err != nil {
			return nil, err
		}
		text = append(text, piece...)
	}
	err = json.Unmarshal(text, &start)
	return start, err
}
