package admission

import (
	"fmt"
	"slices"
	"strings"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/lru"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

// examinedMax limits the manifests for which a block list remembers whether their image ID is blocked.
const examinedMax = 16384

// A blockList has all blocks. It is immutable, except for examined.
type blockList struct {
	generation uint64 // of the objects in the metadata; the list is at least as new
	all        []resource.BlockObject
	reasons    map[digest.Digest]string // for each denied digest
	idReasons  map[digest.Digest]string // for each denied image ID
	// examined has the results of blockedIDOf.
	examined lru.Cache[digest.Digest, digest.Digest]
}

// CheckBlock returns a [*DeniedError] if a manifest or its image ID is blocked. It is fast enough for each pull.
func (c *Checker) CheckBlock(d digest.Digest) error {
	v, err := c.blockVerdict(d)
	if err != nil {
		return err
	}
	return v.Err()
}

// CheckPayload is [Checker.CheckBlock] for an arriving manifest, whose digest may have a rarer algorithm.
func (c *Checker) CheckPayload(d digest.Digest, payload []byte) error {
	list, err := c.blockList()
	if err != nil {
		return err
	}
	if id := list.blockedIDIn(d, payload); id != "" {
		return &DeniedError{Verdict{Blocked, d, list.idReasons[id]}, id}
	}
	err = c.CheckBlock(d)
	if err == nil && d.Algorithm() != digest.Canonical {
		err = c.CheckBlock(digest.FromBytes(payload))
	}
	return err
}

// Blocks returns all blocks, sorted by their digests. The caller must not change them.
func (c *Checker) Blocks() ([]resource.BlockObject, error) {
	list, err := c.blockList()
	if err != nil {
		return nil, err
	}
	return list.all, nil
}

// blockVerdict returns the state Blocked or Ungated.
func (c *Checker) blockVerdict(d digest.Digest) (Verdict, error) {
	list, err := c.blockList()
	if err != nil {
		return Verdict{}, err
	}
	if reason, blocked := list.reasons[d]; blocked {
		return Verdict{Blocked, d, reason}, nil
	}
	id, err := list.blockedIDOf(c.db, d)
	if id != "" {
		return Verdict{Blocked, d, list.idReasons[id]}, nil
	}
	return Verdict{Digest: d}, err
}

// blockList reads the blocks again only if one of them has changed. Concurrent calls may store an older list last. The
// next call sees that by its generation.
func (c *Checker) blockList() (*blockList, error) {
	generation, last := c.db.ResourceGeneration(), c.blocks.Load()
	if last != nil && last.generation == generation {
		return last, nil
	}
	next := &blockList{generation: generation}
	if last != nil && !c.blocksChangedSince(last.generation) {
		next.all, next.reasons = last.all, last.reasons
		next.idReasons, next.examined = last.idReasons, last.examined
	} else if err := next.read(c.db); err != nil {
		return nil, fmt.Errorf("read the blocked images: %w", err)
	}
	c.blocks.Store(next)
	return next, nil
}

func (c *Checker) blocksChangedSince(generation uint64) bool {
	changed, known := c.db.ResourcesChangedSince(generation)
	return !known || slices.ContainsFunc(changed, func(k meta.ResourceKey) bool { return k.Kind == resource.BlockKind })
}

func (l *blockList) read(db *meta.DB) error {
	stored, err := db.Resources(resource.BlockKind)
	if err != nil {
		return err
	}
	l.reasons, l.idReasons = map[digest.Digest]string{}, map[digest.Digest]string{}
	l.examined = lru.New[digest.Digest, digest.Digest](examinedMax)
	for _, r := range stored {
		b, err := resource.ReadBlock(r.Doc)
		if err != nil { // one unreadable object must not stop all pulls (I8), and its name has the digest
			d := digest.Digest(strings.Replace(r.Name, "-", ":", 1))
			b = resource.NewBlock(resource.BlockSpec{Digest: d, Reason: "the reason cannot be read"})
		}
		l.all = append(l.all, b)
		for _, d := range b.Spec.Denied() {
			l.reasons[d] = b.Spec.Reason
		}
		for _, id := range b.Spec.DeniedIDs() {
			l.idReasons[id] = b.Spec.Reason
		}
	}
	return nil
}
