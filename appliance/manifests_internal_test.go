package appliance

import (
	"context"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/meta"
)

// StoreManifest stores a manifest with these references, as an earlier version may have done.
func (a *Appliance) StoreManifest(
	ctx context.Context, repo meta.RepoName, tag meta.Tag, mediaType string, payload []byte, blobs ...digest.Digest,
) error {
	return a.meta.PutManifest(ctx, meta.PutManifest{
		Repo: repo, Tags: []meta.Tag{tag}, Digest: digest.FromBytes(payload), MediaType: mediaType, Payload: payload,
		Blobs: blobs, Actor: "admin",
	})
}
