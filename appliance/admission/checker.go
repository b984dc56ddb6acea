package admission

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/oci/manifest"
	"skerry.dev/skerry/appliance/scans/scan"
	"skerry.dev/skerry/meta"
)

// A Checker returns verdicts. It is safe for concurrent use.
type Checker struct {
	db       *meta.DB
	standIns bool                      // see [NewForStandIns]
	blocks   atomic.Pointer[blockList] // nil before the first read
}

// New returns a Checker. It reads nothing yet.
func New(db *meta.DB) *Checker { return &Checker{db: db} }

// Manifest returns the verdict of one stored manifest. Indexes and artifacts pass without the scanning node. Otherwise
// a new signature could stop the pulls of an old image while that node is down.
func (c *Checker) Manifest(repo meta.RepoName, d digest.Digest) (Verdict, error) {
	v, _, err := c.read(repo, d)
	return v, err
}

// read also returns the manifest, unless it is blocked.
func (c *Checker) read(repo meta.RepoName, d digest.Digest) (v Verdict, m meta.Manifest, err error) {
	if v, err = c.blockVerdict(d); err != nil || v.State == Blocked {
		return v, m, err
	}
	if m, err = c.db.Manifest(repo, d); err != nil {
		return v, m, err
	}
	if c.standIns {
		passed, failure, err := c.db.VerdictOf(repo, d)
		if err != nil {
			return v, m, err
		}
		m.Unpassed, m.Failure = !passed, failure
	}

	switch {
	case m.Failure != "":
		return Verdict{Failed, d, m.Failure}, m, nil
	case m.Unpassed && scan.ImageOf(d, m.Payload).Applicable():
		return Verdict{State: Waiting, Digest: d}, m, nil
	}
	gate, err := c.db.Gate()
	if gate.Covers(repo) {
		v.State = Passed
	}
	return v, m, err
}

// Image returns the worst verdict of a stored manifest and of its platforms. A platform that the repository lacks
// counts only if it is blocked.
func (c *Checker) Image(repo meta.RepoName, d digest.Digest) (Verdict, error) {
	worst := Verdict{Digest: d}
	seen := map[digest.Digest]bool{d: true}
	for queue := []digest.Digest{d}; len(queue) > 0; queue = queue[1:] {
		v, m, err := c.read(repo, queue[0])
		if meta.Absent(err) && queue[0] != d {
			continue
		}
		if err != nil {
			return v, err
		}
		if v.worseThan(worst) {
			worst = v
		}
		for _, child := range manifest.Stored(m.Payload).Manifests {
			if !seen[child.Digest] {
				seen[child.Digest] = true
				queue = append(queue, child.Digest)
			}
		}
	}
	return worst, nil
}

// Await is [Checker.Manifest], but waits up to limit while the state is [Waiting].
func (c *Checker) Await(
	ctx context.Context, repo meta.RepoName, d digest.Digest, limit time.Duration,
) (Verdict, error) {
	timeout := time.After(limit)
	for {
		changed := c.db.Changed()
		v, err := c.Manifest(repo, d)
		if err != nil || v.State != Waiting {
			return v, err
		}
		select {
		case <-changed:
		case <-timeout:
			return v, nil
		case <-ctx.Done():
			return v, ctx.Err()
		}
	}
}

// An Unpassed is a platform that waits for its scan, or has failed.
type Unpassed struct {
	Repository meta.RepoName `json:"repository"`
	Verdict
	Pushed time.Time `json:"pushed"`
}

// Unpassed returns the platforms that the gate denies, the oldest first. It omits blocked ones.
func (c *Checker) Unpassed() (all []Unpassed, err error) {
	stored, err := c.db.Unpassed()
	if err != nil {
		return nil, err
	}
	for _, u := range stored {
		v, err := c.Manifest(u.Repo, u.Digest)
		if err != nil && !meta.Absent(err) {
			return nil, err
		}
		if v.State == Waiting || v.State == Failed {
			all = append(all, Unpassed{u.Repo, v, u.Pushed})
		}
	}
	slices.SortStableFunc(all, func(a, b Unpassed) int { return a.Pushed.Compare(b.Pushed) })
	return all, nil
}
