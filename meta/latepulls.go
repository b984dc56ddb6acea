package meta

import (
	"sync"
	"time"

	"github.com/opencontainers/go-digest"
)

// SparedActor restores the images that were pulled during their deletion. No user has asked for their tags, so these
// do not count as [LastPush].Restored.
const SparedActor = "registry, for a pull during the deletion"

const (
	// latePullsMax is how many late pulls are remembered at least. A job reads them within seconds.
	latePullsMax = 4096
	// latePullAge is the age from which a job has seen a pull before the deletion.
	latePullAge = 2 * pullsEvery
)

// A latePull is the last pull by digest of a deleted manifest. The database has no record for it.
type latePull struct {
	repo   repoID
	digest digest.Digest
}

// latePulls has the recent late pulls of all nodes, with their times. They come from the log, but stay in memory.
type latePulls struct {
	mu           sync.Mutex // guards the maps
	newer, older map[latePull]int64
}

func (p *latePulls) add(all map[latePull]int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for k, last := range all {
		if p.newer == nil || len(p.newer) >= latePullsMax {
			p.newer, p.older = map[latePull]int64{}, p.newer
		}
		p.newer[k] = max(p.newer[k], last)
	}
}

func (p *latePulls) last(k latePull) int64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	return max(p.newer[k], p.older[k])
}

// noteLatePull notes a pull by digest of a manifest that is deleted, or that this command deletes.
func (c *commandTx) noteLatePull(r repoID, packed []byte, last int64) {
	if c.sums == nil {
		return
	}
	if c.sums.latePulls == nil {
		c.sums.latePulls = map[latePull]int64{}
	}
	k := latePull{r, unpackDigest(packed)}
	c.sums.latePulls[k] = max(c.sums.latePulls[k], last)
}

// PulledSince reports whether a client has pulled manifest d by its digest after a time. That includes a manifest that
// was deleted a moment ago. The pulls of another node count once that node has saved them.
func (s *Store) PulledSince(repo RepoName, d digest.Digest, since time.Time) (bool, error) {
	pulls, err := s.DigestPulls(repo, d)
	if err != nil || pulls.Last.After(since) {
		return err == nil, err
	}

	var last int64
	err = s.view(func(tx *txn) error {
		r, err := findRepo(tx, repo)
		last = s.latePulls.last(latePull{r, d})
		return err
	})
	return last > 0 && time.UnixMilli(last).After(since), err
}
