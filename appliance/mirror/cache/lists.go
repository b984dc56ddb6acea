package cache

import (
	"context"
	"net/http"
	"slices"
	"time"

	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/meta"
)

// listsMax is how many tag lists of upstream repositories are remembered.
const listsMax = 16

// A tagList has the tags of an upstream repository.
type tagList struct {
	tags []meta.Tag // in bytewise order
	next time.Time  // when to ask again
	err  error      // why the upstream did not list them, or why they may be stale
}

// Tags implements [registry.Origins].
func (c *Cache) Tags(r *http.Request, repo meta.RepoName) (tags []meta.Tag, is bool, err error) {
	of, is := c.cached(repo)
	if !is || c.onlyIfCached(r) {
		return nil, false, nil
	}
	list, _ := c.lookups.lists.Get(repo)
	if time.Now().After(list.next) {
		here, _, _ := c.Meta.Tags(repo, "", 1)
		list, err = lookOnce(r.Context(), c.lookups, "tags of "+string(repo), len(here) > 0,
			func(ctx context.Context) tagList {
				list, _ := c.lookups.lists.Get(repo) // the lookup for another client may have just ended
				if !time.Now().Before(list.next) {
					list = c.listTags(ctx, of, len(here) > 0)
					c.lookups.lists.Add(repo, list)
				}
				return list
			})
		if err != nil {
			return nil, false, err
		}
	}
	return list.tags, list.err == nil || len(list.tags) > 0, list.err
}

// listTags asks the upstream for the tags of a cached repository. It leaves out names that are no valid tags here.
func (c *Cache) listTags(ctx context.Context, of cachedRepo, here bool) (list tagList) {
	var names []string
	list.err = c.askNames(ctx, of.At, here, func(r remote.Repository) error {
		listed, err := c.Client.Tags(ctx, r)
		if err == nil || remote.Partial(err) {
			names = listed
		}
		return err
	})
	list.next = time.Now().Add(of.FreshFor)
	if list.err != nil {
		list.next = time.Now().Add(min(of.FreshFor, absentFor))
	}
	for _, name := range names {
		if t, err := meta.ParseTag(name); err == nil {
			list.tags = append(list.tags, t)
		}
	}
	slices.Sort(list.tags)
	return list
}
