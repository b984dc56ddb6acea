package catalog

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/oci/naming"
	"skerry.dev/skerry/meta"
)

// Repositories implements [api.ImagesOperator].
func (c *Catalog) Repositories(ctx context.Context, v api.Viewer, q api.RepositoriesQuery) (api.RepositoryPage, error) {
	if q.Search {
		q.Match = naming.NameSearch(q.Match)
	} else if err := checkRepositories(q.Match, q.Within); err != nil {
		return api.RepositoryPage{}, err
	}

	p, err := newPageBuilder[*api.Repository](q.Filter)
	if err != nil {
		return api.RepositoryPage{}, err
	}
	if q.Prefix != "" {
		err = c.eachRepository(ctx, v, q, p.after, func(name meta.RepoName) (bool, error) {
			p.add(sortKey{0, string(name)}, &api.Repository{Name: name})
			return !p.full(), nil
		})
	} else {
		err = c.addRepositories(ctx, v, q, p)
	}
	if err != nil {
		return api.RepositoryPage{}, err
	}

	all, next := p.result()
	if v.Admin && q.Prefix == "" {
		if err := c.addFreedBytes(all); err != nil {
			return api.RepositoryPage{}, err
		}
	}

	answer := api.RepositoryPage{Items: make([]api.Repository, len(all)), Continue: next}
	uncounted := c.uncounted()
	for i, r := range all {
		r.Uncounted = uncounted
		answer.Items[i] = *r
	}
	return answer, nil
}

// checkRepositories returns an [api.ErrInvalid] if a pattern can match no repository. It accepts empty patterns.
func checkRepositories(patterns ...string) error {
	for _, pattern := range patterns {
		if err := naming.CheckRepositories(pattern); err != nil && pattern != "" {
			return fmt.Errorf("%w: %w", api.ErrInvalid, err)
		}
	}
	return nil
}

// addFreedBytes leaves out the blobs that no disk has, because deleting them frees nothing.
func (c *Catalog) addFreedBytes(all []*api.Repository) error {
	remote, err := c.Meta.OwnRemoteBytes()
	for _, r := range all {
		r.FreedBytes = max(0, r.OwnBytes-remote[r.Name])
	}
	return err
}

func (c *Catalog) addRepositories(
	ctx context.Context, v api.Viewer, q api.RepositoriesQuery, p *pageBuilder[*api.Repository],
) error {
	if !indexSuffices(q.Filter) || q.Untagged {
		done, err := c.scan(ctx)
		if err != nil {
			return err
		}
		defer done()
	}
	idle, err := idleTest(c.Meta.DB, q.Filter)
	if err != nil {
		return err
	}
	return c.eachUsage(ctx, q, p.after, func(u meta.Usage) (bool, error) {
		r := rankOf(q.Sort, u.Name, u.Bytes, u.Pushed)
		if !has(q, u) || !idle(u.Pushed, u.Pulls) || !p.accepts(r) {
			return true, nil
		}
		may, err := shows(ctx, v, q, meta.RepoName(u.Name))
		if may {
			p.add(r, repositoryOf(v, u))
		}
		return q.Sort == api.ByPushed || !p.full(), err
	})
}

// repositoryOf returns what the viewer may know of a repository.
func repositoryOf(v api.Viewer, u meta.Usage) *api.Repository {
	r := &api.Repository{
		Name: meta.RepoName(u.Name), Tags: u.Tags, Manifests: u.Manifests, Bytes: u.Bytes,
		Pushed: u.Pushed, PushedBy: actor(v, u.Pusher), LastPulled: u.Pulls.Last, Pulls: u.Pulls.Count,
	}
	if v.Admin {
		r.OwnBytes = u.Own
	}
	return r
}

// has reports whether a query is about a repository, by what the repository has.
func has(q api.RepositoriesQuery, u meta.Usage) bool {
	return (!q.Untagged || u.Tags == 0) && (q.Larger == 0 || u.Bytes > q.Larger) &&
		(q.Before.IsZero() || u.Pushed.Before(q.Before))
}

// eachUsage calls f for all repositories that can follow a place, until f returns false. They are sorted by size if the
// query asks for that, otherwise by name.
func (c *Catalog) eachUsage(
	ctx context.Context, q api.RepositoriesQuery, from sortKey, f func(meta.Usage) (bool, error),
) error {
	n := readMax
	if indexSuffices(q.Filter) && !q.Untagged {
		n = min(n, limit(q.Filter)+1)
	}
	last := meta.Usage{Name: from.name, Bytes: from.value}
	prefix := cmp.Or(q.Within, meta.GlobRange(q.Match).First)
	bySize := q.Sort == api.BySize
	next := func() ([]meta.Usage, bool, error) { return c.Meta.RepositoriesBySize(last, n) }
	if !bySize {
		last.Name = startAfter(q.Filter, from, prefix)
		next = func() ([]meta.Usage, bool, error) { return c.Meta.RepositoriesByName(last.Name, n) }
	}
	for more := true; more; {
		var all []meta.Usage
		var err error
		if all, more, err = next(); err != nil {
			return err
		}
		for _, u := range all {
			last = u
			if !bySize && beyondPrefix(u.Name, prefix) {
				return ctx.Err()
			}
			if goOn, err := f(u); err != nil || !goOn {
				return err
			}
		}
		if err := ctx.Err(); err != nil {
			return err
		}
	}
	return nil
}

// eachRepository calls f for the repositories that match and that the viewer may pull from, sorted by name, until f
// returns false.
func (c *Catalog) eachRepository(
	ctx context.Context, v api.Viewer, q api.RepositoriesQuery, from sortKey, f func(meta.RepoName) (bool, error),
) error {
	prefix := cmp.Or(q.Prefix, q.Within)
	last := startAfter(q.Filter, from, prefix)
	for more := true; more; {
		var names []meta.RepoName
		var err error
		if names, more, err = c.Meta.Repositories(last, readMax); err != nil {
			return err
		}
		for _, name := range names {
			last = string(name)
			if beyondPrefix(last, prefix) {
				return ctx.Err()
			}
			may, err := shows(ctx, v, q, name)
			if err != nil {
				return err
			}
			if !may {
				continue
			}
			if goOn, err := f(name); err != nil || !goOn {
				return err
			}
		}
		if err := ctx.Err(); err != nil {
			return err
		}
	}
	return nil
}

// shows reports whether a query is about a repository, by its name, and the viewer may pull from it.
func shows(ctx context.Context, v api.Viewer, q api.RepositoriesQuery, name meta.RepoName) (bool, error) {
	if !selects(q, string(name)) {
		return false, nil
	}
	return mayPull(ctx, v, name)
}

// selects reports whether a query is about a repository, by its name.
func selects(q api.RepositoriesQuery, name string) bool {
	return strings.HasPrefix(name, q.Prefix) &&
		(q.Within == "" || name == q.Within || strings.HasPrefix(name, q.Within+"/")) &&
		(q.Match == "" || meta.MatchGlob(q.Match, name))
}
