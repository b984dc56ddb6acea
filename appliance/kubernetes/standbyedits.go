package kubernetes

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/kube/imagestream"
	"skerry.dev/skerry/meta"
)

// In standby, no change of a tag reaches its stream. So a deletion may take only what the stream lacks, and an undelete
// must not create a tag.

// inStandby reports whether a standby is not known to be over. A node that has never seen one needs no cluster (I8).
func (i *Integration) inStandby(ctx context.Context) bool {
	return i.standby.Active() && i.standby.Check(ctx) != nil
}

// ListedInStandby returns the tags and images that the stream of a repository lists. It returns nil if no standby
// restricts the repository.
func (i *Integration) ListedInStandby(ctx context.Context, repo meta.RepoName) (meta.InUse, error) {
	if !imagestream.CanBe(repo) || !i.inStandby(ctx) {
		return nil, nil //nolint:nilnil // as everywhere, a nil InUse has nothing
	}

	stream, err := i.streams.Get(ctx, repo)
	if errors.Is(err, meta.ErrNotFound) {
		return streamReferences{}, nil
	}
	if err != nil {
		return nil, fmt.Errorf("the registry is in standby, and cannot read the image stream: %w", err)
	}
	return streamReferences(stream.References()), nil
}

// streamReferences implements [meta.InUse] for the repository of one stream.
type streamReferences []imagestream.Reference

func (s streamReferences) Manifest(_ meta.RepoName, d digest.Digest) bool {
	return slices.ContainsFunc(s, func(r imagestream.Reference) bool { return r.Digest == d })
}

func (s streamReferences) Tag(_ meta.RepoName, tag meta.Tag) bool {
	return slices.ContainsFunc(s, func(r imagestream.Reference) bool { return r.Tag == tag })
}
