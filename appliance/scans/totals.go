package scans

import (
	"cmp"
	"context"
	"reflect"
	"sync"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

// totalsCache has the part of each unchanged repository in the totals, which each status and each scrape need.
type totalsCache struct {
	mu        sync.Mutex // guards the rest; held while repositories are counted
	cursor    changeCursor
	allowlist *allowlist
	gate      *resource.ScanGate
	repos     map[meta.RepoName]repoTotals
}

type repoTotals struct {
	images   api.ScanCoverage
	critical []rootImage // with a fixable critical finding; their use can change at any time
	entryUse *entryUse
	passed   passedCounts
}

// addTotals counts the images of some repositories.
func (r *reportBuilder) addTotals(ctx context.Context, repos []meta.RepoName) error {
	c := &r.service.totals
	c.mu.Lock()
	defer c.mu.Unlock()
	changed, all, err := c.cursor.advance(r.service.Meta.DB, r.resultSet)
	if err != nil {
		return err
	}
	if all || c.allowlist != r.allowlist || !reflect.DeepEqual(c.gate, r.gate) {
		c.gate = r.gate
		c.allowlist, c.repos = r.allowlist, map[meta.RepoName]repoTotals{}
	}
	for _, repo := range changed {
		delete(c.repos, repo)
	}
	for _, repo := range repos {
		t, known := c.repos[repo]
		if !known {
			if t, err = r.totalsOf(ctx, repo); err != nil {
				return err
			}
			c.repos[repo] = t
		}
		if err := cmp.Or(r.addRepoTotals(repo, t), ctx.Err()); err != nil {
			return err
		}
	}
	return nil
}

// totalsOf reads a repository.
func (r *reportBuilder) totalsOf(ctx context.Context, repo meta.RepoName) (repoTotals, error) {
	part := *r
	part.Images, part.entryUse = api.ScanCoverage{}, new(entryUse)
	part.Passed = passedCounts{}
	err := part.addRepository(ctx, repo)
	r.parsed = part.parsed
	return repoTotals{part.Images, part.critical, part.entryUse, part.Passed}, err
}

func (r *reportBuilder) addRepoTotals(repo meta.RepoName, t repoTotals) error {
	r.Images.Covered += t.images.Covered
	r.Images.Incomplete += t.images.Incomplete
	r.Images.Pending += t.images.Pending
	r.Images.Unassessed += t.images.Unassessed
	r.Passed.WouldFail += t.passed.WouldFail
	r.Passed.Unknown += t.passed.Unknown
	r.entryUse.addAll(t.entryUse)

	before := r.CriticalInUse
	for _, top := range t.critical {
		use, err := r.usage.of(repo, top)
		if err != nil {
			return err
		}
		if use.MayBeInUse(r.now) {
			r.CriticalInUse++
		}
	}
	if r.CriticalInUse > before {
		r.CriticalRepositories = append(r.CriticalRepositories, string(repo))
	}
	return nil
}
