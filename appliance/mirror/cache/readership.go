package cache

import (
	"context"
	"slices"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/meta"
)

// A readership says which clients an upstream serves something to.
type readership int

const (
	nobody readership = iota
	onlyAccount
	everybody
)

func (c *Cache) readersOfManifest(ctx context.Context, of cachedRepo, m meta.StoredManifest) (readership, error) {
	if err := c.confirmInTurn(ctx, of, m); !remote.Rejected(err) {
		return everybody, err
	}

	readers, err := c.askWithAccount(ctx, of, m.Digest.String(), m.Digest)
	if err == nil && readers == nobody && tagOf(m) != "" { // some registries serve manifests only by tag
		return c.askWithAccount(ctx, of, string(tagOf(m)), m.Digest)
	}
	return readers, err
}

// askWithAccount is for a reference that a client without a login was denied. The reference must name the manifest
// want. It uses all credentials of the registry, because an earlier release has given them to each cache.
func (c *Cache) askWithAccount(
	ctx context.Context, of cachedRepo, reference string, want digest.Digest,
) (readership, error) {
	var got digest.Digest
	err := c.askEach(ctx, of.At, c.allSourcesOf(ctx, of), func(r remote.Repository) (err error) {
		got, err = touch(remote.Unreported(ctx), c.Client, c.withAllLogins(r), reference)
		return err
	})

	switch {
	case err == nil && got == want:
		return onlyAccount, nil
	case remote.Declined(err), remote.Nonexistent(err):
		return nobody, nil
	}
	return nobody, err
}

// canReview reports whether the registry has an account that may have fetched the manifests of a repository.
func (c *Cache) canReview(ctx context.Context, of cachedRepo) bool {
	return slices.ContainsFunc(c.allSourcesOf(ctx, of), func(name string) bool {
		return c.withAllLogins(c.sourceRepository(ctx, of, name)).HasAccount()
	})
}

func (c *Cache) withAllLogins(r remote.Repository) remote.Repository {
	if !r.Foreign {
		r.Logins = slices.Concat(r.Logins, c.credentials.global(true))
	}
	return r
}

// isPrivate reports whether an entire repository needs the account. ofNewest is the readership of its newest manifest.
func (c *Cache) isPrivate(ctx context.Context, of cachedRepo, ofNewest readership) (bool, error) {
	if ofNewest == everybody {
		return false, nil
	}

	listErr := c.askInTurn(ctx, of, "").err
	if ofNewest == onlyAccount { // if anybody gets the list, only some tags may be private
		return listErr != nil, nil
	}
	if !remote.Rejected(listErr) {
		return false, listErr
	}

	ofList, err := c.askWithAccount(ctx, of, "", "")
	return ofList == onlyAccount, err
}
