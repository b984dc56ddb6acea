package owner

import (
	"errors"
	"slices"

	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/meta/record"
)

// deedKind is the kind of the records of owners. Their name is that of the namespace.
const deedKind record.Kind[deed] = "NamespaceOwner"

// A deed records who owns the repositories of one namespace name.
type deed struct {
	// Owner has all repositories that no lock lists. If it is zero, the first project of that name gets them.
	Owner project `json:"owner"`
	Locks []lock  `json:"locks,omitempty"`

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

// readDeed returns the deed of a namespace, or a zero one.
func readDeed(db *meta.DB, namespace string) (deed, error) {
	r, err := deedKind.Stored(db, "", namespace)
	if errors.Is(err, meta.ErrNotFound) {
		return deed{}, nil
	}
	if err != nil {
		return deed{}, err
	}
	d, err := deedKind.Decode(r)
	d.version = r.Version
	return d, err
}

// ownerOf returns the owner of the repository with a number, and whether that is a former one.
func (d deed) ownerOf(number uint32) (p project, locked bool) {
	for _, l := range d.Locks {
		if _, has := slices.BinarySearch(l.Numbers, number); has {
			return l.Owner, true
		}
	}
	return d.Owner, false
}

// lock records that a repository belongs to a former owner.
func (d *deed) lock(p project, number uint32) {
	i := slices.IndexFunc(d.Locks, func(l lock) bool { return l.Owner == p })
	if i < 0 {
		i = len(d.Locks)
		d.Locks = append(d.Locks, lock{Owner: p})
	}
	at, _ := slices.BinarySearch(d.Locks[i].Numbers, number)
	d.Locks[i].Numbers = slices.Insert(d.Locks[i].Numbers, at, number)
}
