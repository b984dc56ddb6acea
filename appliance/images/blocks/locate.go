package blocks

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/objects"
	"skerry.dev/skerry/meta"
)

const staleNode = "this node may lack recent changes"

// Locate implements [api.BlocksOperator], with the search of a block.
func (o Operator) Locate(ctx context.Context, v api.Viewer, text string) (api.Located, error) {
	if !api.IsDigest(text) {
		return api.Located{}, fmt.Errorf("%w: %.300q is not a digest: expected at least 6 of the characters 0-9 and a-f",
			api.ErrInvalid, text)
	}
	stale, err := o.Confirm(ctx)
	stale = stale || err != nil

	found, err := o.locate(ctx, v, imageName{digest: withAlgorithm(text)})
	if stale && errors.Is(err, meta.ErrNotFound) {
		return found, fmt.Errorf("%w: %s was not found, but %s", meta.ErrUnavailable, text, staleNode)
	}
	if stale {
		found.Warnings = append(found.Warnings, staleNode)
	}
	return found, err
}

func (o Operator) locate(ctx context.Context, v api.Viewer, name imageName) (found api.Located, err error) {
	repos, err := o.visibleRepositories(ctx, v)
	if err != nil {
		return found, err
	}
	if found.Digest, err = o.completeDigest(name, repos); err != nil {
		return found, err
	}
	sameID, _, err := objects.WithImageID(o.Meta.DB, found.Digest)
	if err != nil {
		return found, err
	}
	var named []digest.Digest
	if len(sameID) == 0 {
		named = append(named, found.Digest)
	}

	ctx, cancel := context.WithTimeout(ctx, useTimeout)
	defer cancel()
	users, unknown := o.readUsers(ctx, v)
	found.Warnings = unknown
	for _, repo := range repos {
		images, err := users.affectedIn(repo, named, sameID)
		if err != nil {
			return found, fmt.Errorf("search %s: %w", repo, err)
		}
		found.Images = append(found.Images, images...)
	}

	if v.Admin {
		found.Sites, found.SitesError = o.siteCopies(ctx, found.Images, slices.Concat(named, sameID))
	} else {
		found.Images = slices.DeleteFunc(found.Images, func(i api.AffectedImage) bool { return i.Absent })
	}
	if len(found.Images) == 0 && len(found.Sites) == 0 && found.SitesError == "" {
		return found, fmt.Errorf("%w: no repository that you may pull from has the image %s", meta.ErrNotFound, found.Digest)
	}
	return found, nil
}

// visibleRepositories returns the repositories that a viewer may pull from (I7).
func (o Operator) visibleRepositories(ctx context.Context, v api.Viewer) (visible []meta.RepoName, err error) {
	all, err := o.repositories(imageName{})
	if err != nil || v.MayPull == nil {
		return all, err
	}
	for _, repo := range all {
		may, err := v.MayPull(ctx, repo)
		if err != nil {
			return nil, err
		}
		if may {
			visible = append(visible, repo)
		}
	}
	return visible, nil
}

// completeDigest returns the full digest for a name that may have only its beginning.
func (o Operator) completeDigest(name imageName, repos []meta.RepoName) (digest.Digest, error) {
	if name.digest.Validate() == nil {
		return name.digest, nil
	}
	const withDeleted = false
	matches, err := o.digestsLike(name, repos, withDeleted)
	if err != nil {
		return "", err
	}
	if len(matches) == 0 {
		return "", fmt.Errorf("%w: no digest in the repositories that you may pull from starts with %s; "+
			"for an image ID or a deleted image, give all its digits", meta.ErrNotFound, name.digest)
	}
	return name.only(matches)
}
