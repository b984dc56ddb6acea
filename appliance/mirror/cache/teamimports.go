package cache

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/appliance/oci/naming"
	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

// CheckTeamImport returns [api.ErrForbidden] if the import of source into the image stream into would lend who
// the registry's credentials (I21, ADR 292). With all, source is a repository whose tags are to be listed, and
// otherwise an image. The error does not show whether a private image exists. If the other registry fails, the error is
// its own.
func (c *Cache) CheckTeamImport(
	ctx context.Context, who *auth.Principal, into meta.RepoName, source string, all bool,
) error {
	logins := c.credentials.global(false)
	if len(logins) == 0 {
		return nil
	}

	source, _, err := c.Search(ctx, source)
	if err != nil {
		return fmt.Errorf("%w: %w", api.ErrInvalid, err)
	}
	name, tag, d, err := remote.ParseReference(source)
	if err != nil {
		return fmt.Errorf("%w: %w", api.ErrInvalid, err)
	}
	reference := cmp.Or(d.String(), tag)
	if all {
		reference = ""
	}

	of := cachedRepo{Upstream: resource.Upstream{Registry: hostOf(name)}, At: meta.Origin{Name: name}}
	mayHaveAccount := c.hasAccount(ctx, of) || logins.HasUnread()
	if !mayHaveAccount || c.mayUseAccount(ctx, who, name) || c.readsWithOwnSecret(ctx, into, name, reference) {
		return nil
	}

	err = c.checkPublicSource(ctx, of, reference)
	if remote.Rejected(err) || errors.Is(err, remote.ErrOurs) {
		return fmt.Errorf("%w: %s is not public; to import it with the credentials of this registry, you need the role "+
			"system:image-puller on its repository in the cache", api.ErrForbidden, source)
	}
	return err
}

// mayUseAccount reports whether a cache that logs in would give who the private images of a repository. If the registry
// has no cache, the name of its imports counts.
func (c *Cache) mayUseAccount(ctx context.Context, who *auth.Principal, repository string) bool {
	host, path, _ := strings.Cut(naming.Name(repository), "/")
	if c.Objects.Ours(host) {
		return who.Allow(ctx, auth.Pull, path) == nil
	}

	upstreams := c.Objects.Effective().Upstreams
	if upstreams.Of(host).Len() == 0 {
		place := remote.Place(host)
		_, taken := upstreams.Get(place) // by a cache of another registry
		return !taken && who.MayPullPrivate(ctx, place+"/"+path)
	}

	for name, u := range upstreams.Of(host).All() {
		if repo := name + "/" + path; upstreams.LogsIn(u) && (c.shares(repo) || who.MayPullPrivate(ctx, repo)) {
			return true
		}
	}
	return false
}

// readsWithOwnSecret reports whether the pull secrets of an image stream are enough for a reference. A secret that only
// exists proves nothing, because the import would go on with the credentials of the registry.
func (c *Cache) readsWithOwnSecret(ctx context.Context, stream meta.RepoName, repository, reference string) bool {
	own, _ := c.credentials.streams.of(ctx, followMax, stream)
	if len(own) == 0 {
		return false
	}

	ask := c.AskNames
	if strings.Contains(reference, ":") {
		ask = c.Ask
	}
	return ask(ctx, meta.Origin{Name: repository}, func(r remote.Repository) (err error) {
		r.Logins = own
		if reference == "" {
			_, _, err = c.Client.TagPage(ctx, r)
		} else {
			_, err = c.Client.Current(ctx, r, reference)
		}
		return err
	}) == nil
}

// checkPublicSource returns nil if the account gets no more for a reference than a client without a login. An empty
// reference means the list of tags.
func (c *Cache) checkPublicSource(ctx context.Context, of cachedRepo, reference string) error {
	ask := func(reference string) answer { return c.awaitAnswer(ctx, of, reference, false) }
	if strings.Contains(reference, ":") {
		return c.confirm(of, "", digest.Digest(reference), ask)
	}

	anonymous := ask(reference).err
	if reference == "" || anonymous != nil && !remote.Missing(anonymous) {
		return anonymous
	}

	d, err := c.Resolve(ctx, of.At, reference)
	if remote.Missing(err) { // the import reports a missing tag of a public repository
		return ask("").err
	}
	if err != nil {
		return err
	}
	return c.confirm(of, meta.Tag(reference), d, ask)
}
