package meta

import (
	"fmt"

	"go.etcd.io/bbolt"
)

// pieceRecords is how many records a count reads before it lets others run. They take about half a millisecond.
const pieceRecords = 1000

// A sumWalk counts the sums in one transaction. After each piece, it calls rest, and ends with its error. rest may be
// nil.
type sumWalk struct {
	*usageSums
	tx   *txn
	rest func() error
	read int // records
}

// walkSums reads all that the sums follow from: every blob with its links, every manifest and every tag.
func walkSums(tx *txn, rest func() error) (*usageSums, error) {
	w := &sumWalk{usageSums: newSums(), tx: tx, rest: rest}
	for _, walk := range [...]func() error{w.walkBlobs, w.walkManifests, w.walkTags} {
		if err := walk(); err != nil {
			return nil, err
		}
	}
	return w.usageSums, nil
}

// next must be called before each record.
func (w *sumWalk) next() error {
	if w.read++; w.read%pieceRecords > 0 || w.rest == nil {
		return nil
	}
	return w.rest()
}

func (w *sumWalk) walkBlobs() error {
	links := newLinkWalk(w.tx)
	for k, v := range under(bucket(w.tx, bucketBlobs), nil) {
		if err := w.next(); err != nil {
			return err
		}
		i, _ := parseID(k)
		size, kind, err := blobFacts(v, links.of(i))
		if err != nil {
			return err
		}
		w.setBlobInfo(i, size, kind)
	}
	return nil
}

func (w *sumWalk) walkManifests() error {
	var u *usageSum // the repository of the manifest before
	var refs []id
	for k, v := range under(bucket(w.tx, bucketManifests), nil) {
		if err := w.next(); err != nil {
			return err
		}
		r, i, _ := parseRepoID(k)
		if u == nil || u.repo != r {
			var err error
			if u, err = w.readRepo(w.tx, r); err != nil {
				return err
			}
		}
		rec, _, err := unpackManifestHead(v)
		if err == nil {
			refs, err = unpackRefs(v, refs[:0])
		}
		if err != nil {
			return err
		}
		w.put(u, i, rec.size, refs)
		u.pushed(pushStamp{rec.pushed, rec.actor})
	}
	return nil
}

func (w *sumWalk) walkTags() error {
	for k, v := range under(bucket(w.tx, bucketTags), nil) {
		if err := w.next(); err != nil {
			return err
		}
		r, _ := parseRepo(k[:4])
		rec, err := unpackTag(v)
		u := w.repos[r]
		if err != nil || u == nil {
			return fmt.Errorf("tag %q of repository %d: %w", k[4:], r, ErrCorrupt)
		}
		u.tag(1)
		u.pushed(pushStamp{rec.time, rec.actor})
	}
	return nil
}

// readRepo is addRepo for a repository with its pulls so far.
func (s *usageSums) readRepo(tx *txn, r repoID) (*usageSum, error) {
	rec, err := getRepo(tx, r)
	if err != nil {
		return nil, err
	}
	u := s.addRepo(r, rec.Name)
	u.pulls, err = getPulls(tx, keyRepo(r))
	return u, err
}

// A linkWalk reads the links of one blob after another, in the order of their ids.
type linkWalk struct {
	c    *bbolt.Cursor
	k, v []byte
}

func newLinkWalk(tx *txn) *linkWalk {
	w := &linkWalk{c: bucket(tx, bucketLinks).Cursor()}
	w.k, w.v = w.c.First()
	return w
}

// of yields the links of blob i.
func (w *linkWalk) of(i id) func(yield func(link []byte) bool) {
	return func(yield func(link []byte) bool) {
		for ; w.k != nil; w.k, w.v = w.c.Next() {
			at, _, _ := parseLink(w.k)
			if at > i || at == i && !yield(w.v) {
				return
			}
		}
	}
}

// findLastPush finds the last push to u when the one that was the last is gone.
func (s *usageSums) findLastPush(tx *txn, u *usageSum) error {
	if !u.stale {
		return nil
	}
	last := pushStamp{}
	note := func(p pushStamp) {
		if p.compare(last) > 0 {
			last = p
		}
	}
	if u.repo == 0 {
		for _, r := range s.repos {
			if r.space != u {
				continue
			}
			if err := s.findLastPush(tx, r); err != nil {
				return err
			}
			note(r.last)
		}
	}
	for _, v := range under(bucket(tx, bucketManifests), keyRepo(u.repo)) { // of a namespace, none
		rec, _, err := unpackManifestHead(v)
		if err != nil {
			return err
		}
		note(pushStamp{rec.pushed, rec.actor})
	}
	for _, v := range under(bucket(tx, bucketTags), keyRepo(u.repo)) {
		rec, err := unpackTag(v)
		if err != nil {
			return err
		}
		note(pushStamp{rec.time, rec.actor})
	}
	u.last, u.stale = last, false
	return nil
}
