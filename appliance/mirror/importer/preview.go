package importer

import (
	"context"

	"skerry.dev/skerry/appliance/oci/manifest"
	"skerry.dev/skerry/meta"
)

// preview is fetchParts for a transfer that copies nothing. A dry run fails where its import would fail (ADR 295). The
// plan of a mirror is only an estimate of bytes.
func (i *imageTransfer) preview(ctx context.Context) error {
	if i.actor != "" && !i.tagPointsTo(i.as, i.root) {
		if err := i.checkRoot(ctx); err != nil {
			return err
		}
	}
	return i.countParts(ctx)
}

// checkRoot returns the error with which this registry would reject the image or its tag.
func (i *imageTransfer) checkRoot(ctx context.Context) error {
	m, err := i.read(ctx, i.root)
	if err != nil {
		return err
	}

	if len(manifest.Stored(m.Payload).Manifests) == 0 { // the entries of another index are not here yet
		if err := i.admission.CheckEmptyIndex(i.repo, i.repo, m.Payload, i.as); err != nil {
			return err
		}
	}
	return i.Cache.CheckImport(ctx, meta.Import{
		Repo: i.repo, Tag: i.as, Digest: i.root, MediaType: m.MediaType, Payload: m.Payload, Origin: i.at, Actor: i.actor,
	})
}
