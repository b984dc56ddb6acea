package owner

import (
	"errors"
	"slices"

	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/meta/record"
)

// recordKind is the kind of the records of owners. Their name is that of the namespace.
const recordKind record.Kind[ownerRecord] = "NamespaceOwner"

// An ownerRecord records who owns the repositories of one namespace name.
type ownerRecord struct {
	// Owner has all repositories that no lock lists. If it is zero, the first project of that name gets them.
	Owner project `json:"owner"`
	Locks []lock  `json:"locks,omitempty"`
	// Deleted has, by UID, when the deletion of these projects was seen, in Unix milliseconds.
	Deleted map[string]int64 `json:"deleted,omitempty"`

	version uint64 // of the record; 0 if there is none
}

// A project is one namespace, from its creation to its deletion.
type project struct {
	UID     string `json:"uid,omitempty"`
	Cluster string `json:"cluster,omitempty"`
}

// A lock lists the repositories of a former owner that still have their names.
type lock struct {
	Owner   project  `json:"owner"`
	Numbers []uint32 `json:"numbers"` // sorted
}

// Unknown is the UID of the owner of repositories whose project was gone before owners were recorded.
const Unknown = "00000000-0000-0000-0000-000000000000"

// readRecord returns the record of a namespace, or a zero one.
func readRecord(db *meta.DB, namespace string) (ownerRecord, error) {
	r, err := recordKind.Stored(db, "", namespace)
	if errors.Is(err, meta.ErrNotFound) {
		return ownerRecord{}, nil
	}
	if err != nil {
		return ownerRecord{}, err
	}
	d, err := recordKind.Decode(r)
	d.version = r.Version
	return d, err
}

// ownerOf returns the owner of the repository with a number, and whether that is a former one.
func (r ownerRecord) ownerOf(number uint32) (p project, locked bool) {
	for _, l := range r.Locks {
		if _, has := slices.BinarySearch(l.Numbers, number); has {
			return l.Owner, true
		}
	}
	return r.Owner, false
}

// lock records that a repository belongs to a former owner.
func (r *ownerRecord) lock(p project, number uint32) {
	i := slices.IndexFunc(r.Locks, func(l lock) bool { return l.Owner == p })
	if i < 0 {
		i = len(r.Locks)
		r.Locks = append(r.Locks, lock{Owner: p})
	}
	at, _ := slices.BinarySearch(r.Locks[i].Numbers, number)
	r.Locks[i].Numbers = slices.Insert(r.Locks[i].Numbers, at, number)
}
