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
		what := fmt.Sprintf("%+v are kept, counted %+v", have, want)
		if !yield(Problem{Invariant: "sums", Where: where, What: what}, nil) {
			return errStopped
		}
		return nil
	}
	s.order()
	counted := s.list()
	for i := range max(len(kept), len(counted)) {
		var have, want sumSnapshot
		if i < len(kept) {
			have = kept[i]
		}
		if i < len(counted) {
			want = counted[i]
		}
		if have.last == (pushStamp{}) { // not known before it is asked for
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

// A sumSnapshot has the values of a usageSum.
type sumSnapshot struct {
	name                        string
	repositories                int64
	tags, manifests, bytes, own int64
	last                        pushStamp // zero: not known
	pulls                       pullRecord
}

// list returns what is kept; nil if nothing is.
func (c *sumsCache) list() (all []sumSnapshot, disk [useCount]int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.load(true)
	if c.now == nil {
		return nil, disk
	}
	c.now.order()
	return c.now.list(), c.now.disk
}

// list returns the repositories by size, then the namespaces by name.
func (s *usageSums) list() []sumSnapshot {
	all := make([]sumSnapshot, 0, len(s.bySize)+len(s.byName)+1)
	for _, u := range slices.Concat(s.bySize, s.byName) {
		f := sumSnapshot{u.name, u.repositories, u.tags, u.manifests, u.bytes, u.own, u.last, u.pulls}
		if u.stale {
			f.last = pushStamp{}
		}
		all = append(all, f)
	}
	return all
}
