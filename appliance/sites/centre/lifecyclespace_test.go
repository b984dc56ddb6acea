package centre_test

import (
	"skerry.dev/skerry/appliance/sites"
	"skerry.dev/skerry/meta"
)

// checkSpace checks that a job has freed all that it should. checkManifest checks that it has freed no more.
func (l *lifecycle) checkSpace(p *place, c cause) {
	if c == byEviction && !l.mirror.offline {
		l.checkEvicted(p)
	}
	if c == byPruning {
		l.checkDiskReport(p)
	}
}

// checkEvicted checks that a full disk keeps a cached image only for a pod, a mirror or another repository.
func (l *lifecycle) checkEvicted(p *place) {
	for _, b := range l.builds {
		mirrored := l.mirrored(p.now, sites.Name{Repository: cachedRepo, Tag: b.tag})
		if mirrored || p.pods.Load().Manifest(cachedRepo, b.Digest) {
			continue
		}
		for _, image := range b.Platforms() {
			_, err := p.Meta.Blob(ownRepo, image.Blobs[0].Digest)
			if meta.Absent(err) && p.now.complete[sites.Ref{Repository: cachedRepo, Digest: image.Digest}] {
				l.violate("space: eviction has kept %s, which nothing needs", b.tag)
			}
		}
	}
}

// checkDiskReport checks that the report has each byte once, and that the pruner has freed all that it promises.
func (l *lifecycle) checkDiskReport(p *place) {
	c, err := p.GC.ClassifyBlobs(l.T.Context(), l.upstream.Cache.Evictor.AppliesTo)
	l.Must(err)
	use, err := p.Meta.DiskUse()
	l.Must(err)
	live := c.Needed + c.Tagged + c.Held + c.Cached + c.Untagged
	if live+c.Deleted != use.Live+use.Cached+use.Deleted || c.Deleted > use.Deleted {
		l.violate("space: the report %+v does not fit the totals %+v", c, use)
	}
	if c.Untagged > 0 {
		l.violate("space: the report still offers %d bytes to the pruner", c.Untagged)
	}
}
