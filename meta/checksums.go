package meta

import (
	"context"
	"errors"
	"fmt"
	"slices"
)

// checkSums sums up the database anew, and yields each sum that is kept and differs. Nobody keeps sums
// before they were read once.
func (db *DB) checkSums(ctx context.Context, yield func(Problem, error) bool) error {
	db.writing.Lock()
	kept, disk := db.sums.list()
	if kept == nil {
		db.writing.Unlock()
		return nil
	}
	h, tx, err := db.beginRead()
	db.writing.Unlock()
	if err != nil {
		return err
	}
	s, err := db.walkFrom(ctx.Err, h, tx)
	if errors.Is(err, ErrCorrupt) { // the check has named the record
		return nil
	}
	if err != nil {
		return err
	}
	differs := func(where string, have, want any) error {
		if !yield(Problem{"sums", where, fmt.Sprintf("%+v are kept, counted %+v", have, want)}, nil) {
			return errStopped
		}
		return nil
	}
	s.order()
	counted := s.list()
	for i := range max(len(kept), len(counted)) {
		var have, want sumFacts
		if i < len(kept) {
			have = kept[i]
		}
		if i < len(counted) {
			want = counted[i]
		}
		if have.last == (pushMark{}) { // not known before it is asked for
			want.last = have.last
		}
		if have != want {
			return differs("usage of "+want.name, have, want)
		}
	}
	if disk != s.disk {
		return differs("disk", disk, s.disk)
	}
	return nil
}

// sumFacts are the facts of a sum.
type sumFacts struct {
	name                        string
	repositories                int64
	tags, manifests, bytes, own int64
	last                        pushMark // zero: not known
	pulls                       pullRecord
}

// list returns what is kept; nil if nothing is.
func (k *keptSums) list() (all []sumFacts, disk [useCount]int64) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.load(true)
	if k.now == nil {
		return nil, disk
	}
	k.now.order()
	return k.now.list(), k.now.disk
}

// list returns the repositories by size, then the namespaces by name.
func (s *sums) list() []sumFacts {
	all := make([]sumFacts, 0, len(s.bySize)+len(s.byName)+1)
	for _, u := range slices.Concat(s.bySize, s.byName) {
		f := sumFacts{u.name, u.repositories, u.tags, u.manifests, u.bytes, u.own, u.last, u.pulls}
		if u.stale {
			f.last = pushMark{}
		}
		all = append(all, f)
	}
	return all
}
