package cache

import (
	"context"
	"errors"
	"fmt"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/admission"
	"skerry.dev/skerry/appliance/storage/keep"
	"skerry.dev/skerry/meta"
)

// importForUser imports a manifest with its tag. If the gate guards the tag, it waits for the scan as a push does.
func (c *Cache) importForUser(ctx context.Context, w ManifestImport, origins []meta.Origin) error {
	return admission.NewMover(c.Meta, c.admission, c.Scanner).Move(ctx, admission.Move{
		Repo: w.Repo, Tags: []meta.Tag{w.Tag}, Digest: w.Digest, Payload: w.Read.Payload, Actor: w.by(),
		Limit: admission.WaitMax, Confirm: c.ReadIndex,
		Put: func(tags []meta.Tag, _ *digest.Digest) error { // the command of an import takes no condition
			if len(tags) > 0 {
				return c.importFromFirst(ctx, w, origins)
			}
			return c.storeForScan(ctx, w, origins)
		},
	})
}

// storeForScan imports a manifest without its tag, unless it is here.
func (c *Cache) storeForScan(ctx context.Context, w ManifestImport, origins []meta.Origin) error {
	if _, _, err := c.Meta.StatManifest(w.Repo, w.Digest); !meta.Absent(err) {
		return err
	}
	w.Later, w.Tag, w.Named = w.Tag, "", ""
	err := c.importFromFirst(ctx, w, origins)
	if w.Limited && errors.Is(err, meta.ErrNotFound) { // see copyLocal
		return fmt.Errorf("%w: the gate guards the tag %s; for an image of this registry, use oc tag", err, w.Later)
	}
	return err
}

// MayFollow returns why a tag must not follow its image stream to an image of the repository from: the image policy
// rejects the tag, or the gate guards it. For the gate, MayFollow copies the image without a tag, so that it is
// scanned. The caller must have checked that to may read from.
func (c *Cache) MayFollow(ctx context.Context, from, to meta.RepoName, tag meta.Tag, d digest.Digest) error {
	if err := c.trustedCopy(ctx, from, to, tag, d); err != nil {
		return err
	}
	held := c.admission.CheckMove(to, tag, d)
	if !admission.Denied(held) {
		return held
	}
	now, err := c.Meta.ResolveTag(to, tag)
	if err != nil {
		return err
	}
	if err := keep.NextImage(ctx, c.Meta, to, tag, keep.WaitingTag{Present: now.Digest, Next: d}); err != nil {
		return err
	}
	if _, _, err := c.Meta.StatManifest(to, d); !meta.Absent(err) {
		return held
	}
	if err := c.Meta.CopyManifest(ctx, to, from, d, importer); err != nil {
		return err
	}
	return c.admission.CheckMove(to, tag, d)
}
