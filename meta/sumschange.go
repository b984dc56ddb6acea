package meta

import (
	"iter"
	"slices"
)

// sumChanges notes what one transaction of the log changes of the sums. The changes run when it is committed,
// or when one of its commands needs the sums.
type sumChanges struct {
	kept    *sumsCache
	on      bool // somebody keeps the sums
	changes []func(*usageSums)
	ahead   bool // kept.now has changes of this transaction

	streams []StreamChange // what the transaction changes of image streams
	clock   int64          // the time of its last command
	stepped bool           // it has a [Step]
	prunes  int            // how many of its commands prune
	lost    bool           // a node has lost a copy of a blob

	content []contentChange // what the transaction changes of tags and manifests
	renamed bool            // it renames a repository

	latePulls map[latePull]int64
}

// count has f change the sums, if somebody keeps them. f must not use memory of the transaction.
func (c *commandTx) count(f func(*usageSums)) {
	if c.counts() {
		c.sums.changes = append(c.sums.changes, f)
	}
}

// counts reports whether somebody keeps the sums.
func (c *commandTx) counts() bool { return c.sums != nil && c.sums.on }

// withSums calls f with the sums as they were before this command, which must not have written anything yet.
// f gets the same sums on every node: where none are kept, they are read from the transaction.
func (c *commandTx) withSums(f func(*usageSums) error) error {
	if c.sums == nil {
		s, err := walkSums(c.tx, nil)
		if err != nil {
			return err
		}
		return f(s)
	}
	k := c.sums.kept
	k.mu.Lock()
	defer k.mu.Unlock()
	k.load(true)
	if k.now != nil {
		k.now.apply(c.sums.changes)
	}
	if k.now == nil || k.now.broken {
		s, err := walkSums(c.tx, nil)
		if err != nil {
			return err
		}
		k.now = s // with all changes of the commands before
	}
	c.sums.on = true
	c.sums.changes = nil
	c.sums.ahead = true
	return f(k.now)
}

// countRepo has f change the sum of a repository that holds a manifest.
func (c *commandTx) countRepo(r repoID, f func(*usageSums, *usageSum)) {
	c.count(func(s *usageSums) {
		if u := s.repos[r]; u != nil {
			f(s, u)
		} else {
			s.broken = true
		}
	})
}

// countPut counts a manifest that repository r now holds, and countTake one that it no longer holds.
func (c *commandTx) countPut(r repoID, i id, rec manifestRecord) {
	c.countRepo(r, func(s *usageSums, u *usageSum) {
		s.put(u, i, rec.size, rec.refs)
		u.pushed(pushStamp{rec.pushed, rec.actor})
	})
}

func (c *commandTx) countTake(r repoID, i id, rec manifestRecord) {
	c.countRepo(r, func(s *usageSums, u *usageSum) {
		s.remove(u, i, rec.refs)
		u.unpushed(pushStamp{rec.pushed, rec.actor})
	})
}

// countRefs counts what a manifest refers to by its new record and not by its old one.
func (c *commandTx) countRefs(r repoID, old, rec manifestRecord) {
	if slices.Equal(old.refs, rec.refs) {
		return
	}
	c.countRepo(r, func(s *usageSums, u *usageSum) {
		for _, ref := range rec.refs {
			s.refer(u, ref)
		}
		for _, ref := range old.refs {
			s.release(u, ref)
		}
	})
}

// countTag counts a tag that changes from its old record, nil if it is new, to rec, nil if it goes.
func (c *commandTx) countTag(r repoID, old []byte, rec *tagRecord) error {
	if !c.counts() {
		return nil
	}
	var was tagRecord
	if old != nil {
		var err error
		if was, err = unpackTag(old); err != nil {
			return err
		}
	}
	fresh, gone := old == nil, rec == nil
	var is pushStamp
	if !gone {
		is = pushStamp{rec.time, rec.actor}
	}
	c.countRepo(r, func(_ *usageSums, u *usageSum) {
		if !fresh {
			u.tag(-1)
			u.unpushed(pushStamp{was.time, was.actor})
		}
		if !gone {
			u.tag(1)
			u.pushed(is)
		}
	})
	return nil
}

// touch has the facts of blob i read again when the command is over.
func (c *commandTx) touch(i id) {
	if c.counts() && !slices.Contains(c.touched, i) {
		c.touched = append(c.touched, i)
	}
}

// countTouched reads the facts of all blobs that the command touched.
func (c *commandTx) countTouched() error {
	for _, i := range c.touched {
		v := bucket(c.tx, bucketBlobs).Get(keyID(i))
		if v == nil {
			c.count(func(s *usageSums) { s.setBlobInfo(i, 0, kindContent) })
			continue
		}
		size, kind, err := blobFacts(v, linkValues(c.tx, i))
		if err != nil {
			return err
		}
		c.count(func(s *usageSums) { s.setBlobInfo(i, size, kind) })
	}
	return nil
}

// linkValues returns the values of the links of blob i.
func linkValues(tx *txn, i id) iter.Seq[[]byte] {
	return func(yield func(link []byte) bool) {
		for _, link := range under(bucket(tx, bucketLinks), keyID(i)) {
			if !yield(link) {
				return
			}
		}
	}
}

// blobFacts reads the size and the kind of a blob out of its record and links.
func blobFacts(v []byte, links func(yield func(link []byte) bool)) (size int64, kind blobKind, err error) {
	if size, _, err = unpackBlobHead(v); err != nil {
		return 0, 0, err
	}
	u := unpacker{b: v}
	u.uint()
	u.time()
	u.time()
	if u.count(1) == 0 {
		return size, kindRemote, nil
	}
	kind = kindPushed
	for link := range links {
		kind = kindFetched
		if len(link) == 0 {
			return size, kindPushed, nil
		}
	}
	return size, kind, nil
}
