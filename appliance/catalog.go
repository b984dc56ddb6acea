package appliance

import (
	"path/filepath"

	"skerry.dev/skerry/appliance/config/datadir"
	"skerry.dev/skerry/appliance/images/catalog"
)

// newCatalog makes the part that answers what the registry holds.
func (a *Appliance) newCatalog() *catalog.Catalog {
	return catalog.New(catalog.Config{
		Log: a.log, Meta: a.meta, Blob: a.storage.ReadBlob, Disk: a.diskUse, InUse: a.keep.FromDeletion,
		Shared: func() bool { return a.storage.Bucket != nil }, FewCopies: a.storage.FewCopies,
		FromCentre: a.sites.FetchedBytes,
	})
}

// diskUse returns what the disk of this node is used for.
func (a *Appliance) diskUse() (catalog.Disk, error) {
	usage, err := a.storage.Usage()
	d := catalog.Disk{
		Node: a.cfg.Node, Total: usage.Total, Free: usage.Free, Reserve: usage.Reserve, Inodes: usage.Inodes,
		FreeInodes: usage.Inodes - usage.Files, Metadata: a.dir.Join(datadir.Meta), Log: a.dir.Join(datadir.Raft),
		Spare:   a.dir.Join(datadir.Spare),
		Problem: a.storage.Shortage(), FreeUnknown: !usage.Measured(),
	}
	if broken := a.storage.DiskError(); broken != nil {
		d.Problem = broken.Error()
		return d, err
	}
	dir := filepath.Join(a.dir.Origin, datadir.Storage) // blobstore/FORMAT.md describes its directories
	d.Uploads = filepath.Join(dir, "uploads")
	d.Quarantine = filepath.Join(dir, "quarantine")
	if a.storage.Bucket != nil || a.cluster.Facts().Nodes > 0 {
		d.Blobs = filepath.Join(dir, "blobs")
	}
	return d, err
}
