package cache

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/meta"
)

// A repoPrivacy sums up the records of privacyKind and marksKind for one repository.
type repoPrivacy struct {
	privacy
	count   [markCount]int // the manifests, by their highest mark
	changed uint64         // the generation of the metadata at which a record has last changed
}

// hasWithheldMark reports whether a manifest is withheld by its mark. That manifest may not be stored yet.
func (p repoPrivacy) hasWithheldMark() bool { return p.count[markUnconfirmed]+p.count[markDenied] > 0 }

// withholds reports whether the repository may have a manifest that guests must not get.
func (p repoPrivacy) withholds() bool { return p.closed() || p.hasWithheldMark() }

// unreviewed returns the number of manifests that guests get without a proof.
func (p repoPrivacy) unreviewed() int { return p.count[markPresumed] + p.count[markUnproven] }

// hasServedMark reports whether guests get a manifest even if the repository is closed.
func (p repoPrivacy) hasServedMark() bool { return p.count[markPublic]+p.unreviewed() > 0 }

// awaitsAnswer reports whether a manifest may be withheld only because the upstream has not answered.
func (p repoPrivacy) awaitsAnswer() bool {
	return p.count[markUnconfirmed] > 0 || p.Visibility == unconfirmed
}

// A manifestMarks counts the lists that name one manifest, by their mark.
type manifestMarks [markCount]int32

func (m manifestMarks) highest() mark {
	for highest := markPublic; highest > unmarked; highest-- {
		if m[highest] > 0 {
			return highest
		}
	}
	return unmarked
}

// An indexedRepo has the records of one repository.
type indexedRepo struct {
	repoPrivacy
	lists map[string]markList // by the name of the record
	marks map[digest.Digest]manifestMarks
}

// setList replaces a list of marks. A list without digests removes it.
func (r *indexedRepo) setList(name string, list markList) {
	r.countList(r.lists[name], -1)
	r.countList(list, 1)

	r.lists[name] = list
	if len(list.Digests) == 0 {
		delete(r.lists, name)
	}
}

func (r *indexedRepo) countList(list markList, n int32) {
	for _, d := range list.Digests {
		marks := r.marks[d]
		r.count[marks.highest()]--
		marks[list.Mark] += n
		r.count[marks.highest()]++

		r.marks[d] = marks
		if marks.highest() == unmarked {
			delete(r.marks, d)
		}
	}
	r.count[unmarked] = 0
}

// A privacyIndex is a copy of the records of privacyKind and marksKind, because each request needs them. Its methods
// read the metadata only after a change, and are never behind it. It is safe for concurrent use.
type privacyIndex struct {
	db *meta.DB

	mu         sync.RWMutex // guards the fields below
	generation uint64       // of the metadata; the records are at least as new
	complete   bool         // false before the first read, and after an error
	err        error        // of the last read
	repos      map[meta.RepoName]*indexedRepo
	withheld   map[string]int // by namespace; see hasWithheld
}

// get returns the state of a repository. If the records cannot be read, err is set, and the result is the last known
// one.
func (x *privacyIndex) get(repo meta.RepoName) (p repoPrivacy, err error) {
	p, _, err = x.lookUp(repo, "")
	return p, err
}

// lookUp is like get, but also returns the highest mark of a manifest.
func (x *privacyIndex) lookUp(repo meta.RepoName, d digest.Digest) (p repoPrivacy, m mark, err error) {
	x.readLock()
	defer x.mu.RUnlock()

	if r := x.repos[repo]; r != nil {
		p, m = r.repoPrivacy, r.marks[d].highest()
	}
	return p, m, x.err
}

// markOf returns the highest mark of a manifest that is known to this node.
func (x *privacyIndex) markOf(repo meta.RepoName, d digest.Digest) mark {
	_, m, _ := x.lookUp(repo, d)
	return m
}

// all returns the state of each repository that has a record.
func (x *privacyIndex) all() (map[meta.RepoName]repoPrivacy, error) {
	x.readLock()
	defer x.mu.RUnlock()

	all := make(map[meta.RepoName]repoPrivacy, len(x.repos))
	for name, r := range x.repos {
		all[name] = r.repoPrivacy
	}
	return all, x.err
}

// lists returns the lists of a repository, by the names of their records. The caller must not change their digests.
func (x *privacyIndex) lists(repo meta.RepoName) map[string]markList {
	x.readLock()
	defer x.mu.RUnlock()

	if r := x.repos[repo]; r != nil {
		return maps.Clone(r.lists)
	}
	return nil
}

// hasWithheld reports whether a namespace has a repository that withholds a manifest.
func (x *privacyIndex) hasWithheld(namespace string) bool {
	x.readLock()
	defer x.mu.RUnlock()
	return x.withheld[namespace] > 0
}

// readLock brings the copy up to date, and locks it for reading.
func (x *privacyIndex) readLock() {
	x.mu.RLock()
	if x.complete && x.generation == x.db.ResourceGeneration() {
		return
	}
	x.mu.RUnlock()

	x.mu.Lock()
	generation := x.db.ResourceGeneration() // first, so that the records are at least as new
	changed, known := x.db.ResourcesChangedSince(x.generation)
	x.generation = generation
	if known && x.complete {
		x.err = x.readChangedLocked(changed)
	} else {
		x.err = x.readAllLocked()
	}
	x.complete = x.err == nil
	x.mu.Unlock()

	x.mu.RLock()
}

// readAllLocked reads the marks last, because a repository closes only after its public manifests have got marks.
func (x *privacyIndex) readAllLocked() error {
	states, err := privacyKind.List(x.db)
	if err != nil {
		return err
	}
	lists, err := marksKind.List(x.db)
	if err != nil {
		return err
	}

	x.repos, x.withheld = map[meta.RepoName]*indexedRepo{}, map[string]int{}
	for _, r := range slices.Concat(states, lists) {
		err = errors.Join(err, x.setLocked(r))
	}
	return err
}

func (x *privacyIndex) readChangedLocked(changed []meta.ResourceKey) error {
	for _, key := range changed {
		if key.Kind != string(privacyKind) && key.Kind != string(marksKind) {
			continue
		}

		r, err := x.db.Resource(key.Kind, key.Namespace, key.Name)
		if errors.Is(err, meta.ErrNotFound) {
			r, err = meta.Resource{Kind: key.Kind, Namespace: key.Namespace, Name: key.Name}, nil
		}
		if err != nil {
			return err
		}
		if err := x.setLocked(r); err != nil {
			return err
		}
	}
	return nil
}

// setLocked copies a record. A record without a version was deleted.
func (x *privacyIndex) setLocked(r meta.Resource) error {
	if r.Kind == string(privacyKind) {
		var state privacy
		if r.Version != 0 {
			state = decodePrivacy(r)
		}
		x.changeLocked(meta.RepoName(r.Name), func(repo *indexedRepo) { repo.privacy = state })
		return nil
	}

	var list markList
	if r.Version != 0 {
		var err error
		if list, err = marksKind.Decode(r); err != nil {
			return err
		}
		if list.Mark == unmarked || list.Mark >= markCount {
			return fmt.Errorf("the record %s of %s has the unknown mark %d", r.Name, r.Namespace, list.Mark)
		}
	}
	x.changeLocked(meta.RepoName(r.Namespace), func(repo *indexedRepo) { repo.setList(r.Name, list) })
	return nil
}

func (x *privacyIndex) changeLocked(name meta.RepoName, change func(*indexedRepo)) {
	repo := x.repos[name]
	if repo == nil {
		repo = &indexedRepo{lists: map[string]markList{}, marks: map[digest.Digest]manifestMarks{}}
		x.repos[name] = repo
	}

	if repo.withholds() {
		x.withheld[name.Namespace()]--
	}
	change(repo)
	repo.changed = x.generation
	if repo.withholds() {
		x.withheld[name.Namespace()]++
	}

	if repo.Visibility == "" && len(repo.lists) == 0 {
		delete(x.repos, name)
	}
}
