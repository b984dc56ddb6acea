package appliance

import (
	"context"
	"path/filepath"

	"skerry.dev/skerry/appliance/catalog"
	"skerry.dev/skerry/appliance/datadir"
	"skerry.dev/skerry/meta"
)

// newCatalog makes the part that answers what the registry holds.
func (a *Appliance) newCatalog() *catalog.Catalog {
	return catalog.New(catalog.Config{
		Log: a.log, Meta: a.meta, Blob: a.storage.ReadBlob, Disk: a.diskUse,
		InUse: func(ctx context.Context) (meta.InUse, error) {
			u, _, err := a.kubernetes.InUse(ctx, 0)
			return u, err
		},
		Shared: func() bool { return a.storage.Bucket != nil }, FewCopies: a.storage.FewCopies,
	})
}

// diskUse returns what the disk of this node is used for.
func (a *Appliance) diskUse() (catalog.Disk, error) {
	usage, err := a.storage.Usage()
	dir := a.dir.Join(datadir.Storage) // blobstore/FORMAT.md describes its directories
	blobs := ""
	if a.storage.Bucket != nil || a.cluster.Facts().Nodes > 0 {
		blobs = filepath.Join(dir, "blobs")
	}
	return catalog.Disk{
		Node: a.cfg.Node, Total: usage.Total, Free: usage.Free, Reserve: usage.Reserve,
		Uploads: filepath.Join(dir, "uploads"), Quarantine: filepath.Join(dir, "quarantine"),
		Metadata: a.dir.Join(datadir.Meta), Log: a.dir.Join(datadir.Raft),
		Blobs: blobs,
	}, err
}
