package exchange

import (
	"errors"
	"io"
	"os"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/lru"
	"skerry.dev/skerry/blobstore"
)

const (
	// keptMax is how many deltas are kept, and diskShare the part of the disk that they may fill together. Otherwise a
	// caller that may only pull could fill the disk, by asking for all pairs of layers.
	keptMax   = 2_000
	diskShare = 20
)

// A kept delta is an unfinished upload.
type kept struct {
	id     string
	digest digest.Digest
	size   int64
	sent   atomic.Bool // at least once
	asked  atomic.Bool // since the last sweep
}

// A shelf has the deltas that this process has made. Those of an earlier process may be incomplete or have another
// format, so they are replaced or purged like any abandoned upload.
type shelf struct {
	cfg   *Config
	bytes atomic.Int64 // of all deltas

	mu  sync.Mutex // guards all; held while an upload is resumed, because only one user may do that
	all lru.Cache[pair, *kept]
}

func newShelf(cfg *Config) *shelf {
	s := &shelf{cfg: cfg}
	s.all = lru.NewWithEvict(keptMax, func(_ pair, k *kept) {
		s.bytes.Add(-k.size)
		if u, err := cfg.Uploads.Resume(scope, k.id); err == nil {
			_ = u.Cancel() // if this fails, the upload is purged later
		}
	})
	return s
}

// put keeps the delta that write writes. It drops the least recently used deltas if there are too many.
func (s *shelf) put(p pair, write func(io.Writer) error) error {
	disk, err := s.cfg.Usage()
	if err != nil {
		return err
	}
	u, err := s.cfg.Uploads.Stage(scope, digest.FromString(p.old.String()+p.layer.String()), 0) // drops earlier bytes
	if err != nil {
		return err
	}
	hash := digest.Canonical.Digester()
	if err := write(io.MultiWriter(u, hash.Hash())); err != nil {
		return errors.Join(err, u.Cancel())
	}
	k := &kept{id: u.ID(), digest: hash.Digest(), size: u.Size()}
	if err := u.Close(); err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.bytes.Add(k.size)
	s.all.Add(p, k)
	for s.all.Len() > 1 && s.bytes.Load() > disk.Total/diskShare {
		s.all.RemoveOldest()
	}
	return nil
}

func (s *shelf) has(p pair) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.all.Contains(p)
}

// open returns the file of a delta, which the caller must close. It returns nil if the delta is not kept.
func (s *shelf) open(p pair) (*os.File, *kept) {
	s.mu.Lock()
	defer s.mu.Unlock()
	k, is := s.all.Get(p)
	if !is {
		return nil, nil
	}
	u, err := s.cfg.Uploads.Resume(scope, k.id)
	if err != nil {
		s.all.Remove(p)
		return nil, nil
	}
	f, err := u.Follow()
	_ = u.Close() // nothing was written
	if err != nil {
		s.all.Remove(p)
		return nil, nil
	}
	now := syscall.NsecToTimeval(time.Now().UnixNano())
	_ = syscall.Futimes(int(f.Fd()), []syscall.Timeval{now, now}) // uploads are purged by this time
	return f, k
}

// sweep forgets the deltas that were purged. It also drops those that are in use and damaged, so that they are made
// again. Otherwise each receiver would pay for the delta and for the whole layer.
func (s *shelf) sweep() {
	s.mu.Lock()
	pairs, all := s.all.Keys(), s.all.Values()
	s.mu.Unlock()
	for i, k := range all {
		_, _, err := s.cfg.Uploads.StatUpload(scope, k.id)
		if errors.Is(err, blobstore.ErrNotFound) || k.asked.Swap(false) && s.damaged(pairs[i]) {
			s.mu.Lock()
			s.all.Remove(pairs[i])
			s.mu.Unlock()
		}
	}
}

// damaged reports whether the file of a kept delta cannot be read, or no longer matches its digest.
func (s *shelf) damaged(p pair) bool {
	f, k := s.open(p)
	if f == nil {
		return false // it is not kept any more
	}
	defer func() { _ = f.Close() }() // it was only read
	got, err := digest.FromReader(f)
	if err == nil && got == k.digest {
		return false
	}
	s.cfg.Log.Warn("a kept delta is corrupt, so it is made again", "digest", p.layer, "old", p.old, "err", err)
	return true
}
