package centre

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/registry"
	"skerry.dev/skerry/appliance/sites"
	"skerry.dev/skerry/meta"
)

// Revision returns the JSON of a revision, or of a document of a list, for the site that has the secret. It returns
// [api.ErrForbidden] unless the document is of one of the site's rollouts. Any node may call it.
func (c *Centre) Revision(secret string, d digest.Digest) ([]byte, error) {
	s, rollouts, err := c.rightsOf(secret)
	if err != nil {
		return nil, err
	}
	var lists []digest.Digest
	for _, r := range rollouts {
		if slices.Contains(r.history.Revisions, d) {
			return c.revisions.JSON(d)
		}
		lists = append(lists, r.history.Lists...)
	}
	names, err := c.revisions.Lists.Names(lists)
	if err != nil {
		return nil, err
	}
	if !names[d] {
		return nil, fmt.Errorf("%w: no rollout of the site %s has this revision", api.ErrForbidden, s.name)
	}
	return c.revisions.Lists.JSON(d)
}

// rightsOf returns the site that has a secret, and the rollouts whose images it may read. While the centre holds, there
// are none, because the secret may have been replaced after the backup.
func (c *Centre) rightsOf(secret string) (*site, []*rollout, error) {
	s, _, err := c.authenticate(secret)
	if err != nil {
		return nil, nil, err
	}
	if held, err := c.held(); held || err != nil {
		return s, nil, err
	}
	v, err := c.view()
	if err != nil {
		return s, nil, err
	}
	return s, v.of(s), nil
}

// Authorizer returns an authorizer that decides the requests of sites, and leaves all other requests to others. A site
// has no role and no group, so it has not even the rights of an anonymous client. Any node may use the result.
func (c *Centre) Authorizer(others registry.Authorizer) registry.Authorizer {
	return authorizer{c, others}
}

type authorizer struct {
	centre *Centre
	others registry.Authorizer
}

// FromSite reports whether the credentials of a request have the form of a site's. It does not verify them.
func FromSite(r *http.Request) bool {
	return strings.HasPrefix(r.Header.Get("Authorization"), "Bearer "+sites.SecretPrefix)
}

// Authorize implements [registry.Authorizer].
func (a authorizer) Authorize(
	w http.ResponseWriter, r *http.Request, access ...registry.Access,
) (registry.Caller, error) {
	if !FromSite(r) {
		return a.others.Authorize(w, r, access...)
	}
	s, rollouts, err := a.centre.rightsOf(strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer "))
	if errors.Is(err, api.ErrUnauthorized) {
		challenge := &registry.ChallengeError{Challenge: `Basic realm="Skerry"`, Advice: err.Error()}
		return registry.Caller{}, &registry.RefusalError{Err: challenge, Why: err.Error()}
	}
	if err != nil {
		return registry.Caller{}, err
	}
	caller := registry.Caller{Name: "system:site:" + s.name, How: "site"}
	tag, single := registry.Reference(r.URL)
	for _, need := range access {
		allows := func(o *rollout) bool { return a.centre.allows(o, need.Repo, tag) }
		if !single || need.Action != registry.Pull || !slices.ContainsFunc(rollouts, allows) {
			const why = "a site may only pull the images of its rollouts"
			return caller, &registry.RefusalError{Err: registry.ErrDenied, Caller: caller, Why: why}
		}
	}
	return caller, nil
}

// allows reports whether a site of a rollout may read a tag, or read by digest if tag is "". It may read only the tags
// of the revision and of signatures, so it cannot find the other images of the repository.
func (c *Centre) allows(r *rollout, repo meta.RepoName, tag meta.Tag) bool {
	if tag == "" || tag.AttachedTo() != "" {
		return r.repos[repo]
	}
	sent, named := r.tags[sites.Name{Repository: repo, Tag: tag}]
	if !named || !r.pinned() {
		return named
	}
	now, err := c.Meta.ResolveTag(repo, tag)
	return err == nil && now.Digest == sent
}
