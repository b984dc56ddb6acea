package cache

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"time"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/meta"
)

const (
	// listsMax is how many tag lists of upstream repositories are remembered.
	listsMax = 16
	// refersMax is how many referrers of an image are imported.
	refersMax = 100
)

// A tagList has the tags of an upstream repository.
type tagList struct {
	tags []meta.Tag // in bytewise order
	next time.Time  // when to ask again
	err  error      // why the upstream did not list them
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
	return list.tags, list.err == nil, list.err
}

// listTags asks the upstream for the tags of a cached repository. It leaves out names that are no valid tags here.
func (c *Cache) listTags(ctx context.Context, of cachedRepo, here bool) (list tagList) {
	var names []string
	list.err = c.askNames(ctx, of.At, here, func(r remote.Repository) (err error) {
		names, err = c.Client.Tags(ctx, r)
		return err
	})
	if list.next = time.Now().Add(of.FreshFor); list.err != nil {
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

// Refer implements [registry.Origins].
func (c *Cache) Refer(r *http.Request, repo meta.RepoName, subject digest.Digest) error {
	of, is := c.cached(repo)
	if !is || c.onlyIfCached(r) {
		return nil
	}
	_, _, missing := c.Meta.StatManifest(repo, subject)
	failed, err := lookOnce(r.Context(), c.lookups, "referrers of "+string(repo)+"@"+subject.String(), missing == nil,
		func(ctx context.Context) error { return c.importReferrers(ctx, of, repo, subject, missing == nil) })
	return errors.Join(err, failed)
}

// importReferrers imports the referrers of subject that are missing here.
func (c *Cache) importReferrers(
	ctx context.Context, of cachedRepo, repo meta.RepoName, subject digest.Digest, here bool,
) error {
	var all []ocispec.Descriptor
	err := c.askNames(ctx, of.At, here, func(r remote.Repository) (err error) {
		all, err = c.Client.Referrers(ctx, r, subject)
		return err
	})
	if err != nil {
		return err
	}
	for _, ref := range all[:min(len(all), refersMax)] {
		if _, _, missing := c.Meta.StatManifest(repo, ref.Digest); missing == nil {
			continue
		}
		if !c.Leadership.HasLeader() {
			return errNoLeader
		}
		if err := c.ImportFrom(ctx, repo, "", ref.Digest, of.At); err != nil {
			return err
		}
	}
	return nil
}
