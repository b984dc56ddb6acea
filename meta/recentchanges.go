package meta

import (
	"slices"
	"sort"
	"sync"
)

// recentChangesMax is how many changes of content are remembered at least, if there were so many.
const recentChangesMax = 1 << 14

// A contentKey names a changed tag. Without a tag, it names a repository that has gained or lost a manifest, or
// has a new verdict.
type contentKey struct {
	repo repoID
	tag  Tag
}

type contentChange struct {
	contentKey
	index uint64 // of the entry in the log
}

// recentChanges remembers the latest changes of tags and manifests, so that a reader need not search for them. It
// learns of a change before the commit, and so knows all that any transaction sees. It is safe for concurrent use.
type recentChanges struct {
	mu      sync.Mutex      // guards the rest
	all     []contentChange // in the order of the log
	dropped uint64          // all changes after this index are known
}

// reset forgets the changes up to an index, at which anything may have changed.
func (r *recentChanges) reset(index uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.all, r.dropped = nil, index
}

// add notes the changes of a transaction that ends at index. They replace those of an attempt that was not committed.
func (r *recentChanges) add(tx *sumChanges, index uint64) {
	if tx.renamed || tx.stepped {
		r.reset(index)
		return
	}
	if len(tx.content) == 0 {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.all = append(r.all[:r.countLocked(tx.content[0].index-1)], tx.content...)
	if cut := len(r.all) - recentChangesMax; cut > recentChangesMax {
		r.dropped = max(r.dropped, r.all[cut-1].index)
		r.all = slices.Clone(r.all[cut:])
	}
}

// between returns what has changed after one index, up to another. It returns false if that is unknown, or after is 0.
func (r *recentChanges) between(after, upTo uint64) (keys map[contentKey]bool, known bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if after == 0 || after < r.dropped || after > upTo {
		return nil, false
	}
	keys = map[contentKey]bool{}
	for _, c := range r.all[r.countLocked(after):r.countLocked(upTo)] {
		keys[c.contentKey] = true
	}
	return keys, true
}

// countLocked returns the number of changes up to an index.
func (r *recentChanges) countLocked(index uint64) int {
	return sort.Search(len(r.all), func(i int) bool { return r.all[i].index > index })
}

// changeContent notes a change for [recentChanges].
func (c *commandTx) changeContent(r repoID, t Tag) {
	if c.sums == nil {
		return
	}
	change := contentChange{contentKey{r, t}, c.entry}
	if n := len(c.sums.content); n == 0 || c.sums.content[n-1] != change {
		c.sums.content = append(c.sums.content, change)
	}
}

// RepositoryChanges names the repositories whose tags, manifests or verdicts have changed.
type RepositoryChanges struct {
	Names []RepoName // sorted
	All   bool       // any repository may have changed, and Names is empty
	Index uint64     // the log index up to which the changes are included
}

// ChangedRepositories returns the changes after the Index of an earlier result. It sets All if after is 0, or if the
// changes are not known any more. The cost does not depend on the size of the database.
func (db *DB) ChangedRepositories(after uint64) (c RepositoryChanges, err error) {
	err = db.view(func(tx *txn) error {
		at, err := getLogPosition(tx.Tx)
		if err != nil {
			return err
		}
		keys, known := db.content.between(after, at.index)
		c.Index, c.All = at.index, !known
		for k := range keys {
			if bucket(tx, bucketRepos).Get(keyRepo(k.repo)) == nil { // its name is lost
				c.Names, c.All = nil, true
				return nil
			}
			rec, err := getRepo(tx, k.repo)
			if err != nil {
				return err
			}
			c.Names = append(c.Names, RepoName(rec.Name))
		}
		return nil
	})
	slices.Sort(c.Names)
	c.Names = slices.Compact(c.Names)
	return c, err
}
