package sitestest

import (
	"context"
	"io"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/mirror/cache"
	"skerry.dev/skerry/appliance/objects"
	"skerry.dev/skerry/appliance/storage/replicate"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

// singleNode has the methods that a cache calls on a single node without Kubernetes. The embedded interfaces are nil.
type singleNode struct {
	cache.Objects
	cache.Nodes
	cache.Storage
	cache.Kubernetes
	jobs *Jobs
}

// Effective implements [cache.Objects].
func (n singleNode) Effective() *objects.Effective { return n.jobs.effective.Load() }

// ZoneLink implements [cache.Objects].
func (singleNode) ZoneLink(string) *resource.Link { return nil }

// Sources implements [cache.Objects].
func (singleNode) Sources() resource.Sources { return resource.Sources{} }

// Ours implements [cache.Objects].
func (singleNode) Ours(string) bool { return false }

// Secret implements [cache.Objects].
func (singleNode) Secret(string) (map[string][]byte, error) { return nil, meta.ErrNotFound }

// Self implements [cache.Nodes].
func (singleNode) Self() meta.NodeID { return meta.FirstNode }

// SingleNode implements [cache.Nodes].
func (singleNode) SingleNode() bool { return true }

// Others implements [cache.Nodes].
func (singleNode) Others() []meta.Node { return nil }

// LastPulls implements [cache.Nodes].
func (singleNode) LastPulls(context.Context, func([]byte)) {}

// HasLeader implements [cache.Leadership].
func (singleNode) HasLeader() bool { return true }

// Leading implements [cache.Leadership].
func (singleNode) Leading() bool { return true }

// Leader implements [cache.Leadership].
func (singleNode) Leader() (meta.Node, bool) {
	return meta.Node{ID: meta.FirstNode, Role: meta.RoleFull}, true
}

// WhileLeading implements [cache.Leadership].
func (singleNode) WhileLeading(ctx context.Context, jobs ...func(context.Context) error) error {
	return jobs[0](ctx)
}

// OwnZone implements [cache.Zones].
func (singleNode) OwnZone() string { return "" }

// OtherZone implements [cache.Zones].
func (singleNode) OtherZone(meta.Node) bool { return false }

// Sharing implements [cache.Zones].
func (singleNode) Sharing(string) int { return 1 }

// Unavailable implements [cache.Kubernetes].
func (singleNode) Unavailable() bool { return true }

// MayHaveStream implements [cache.Kubernetes].
func (singleNode) MayHaveStream(meta.RepoName) bool { return false }

// WatchDisk implements [cache.Storage].
func (singleNode) WatchDisk() error { return nil }

// CopyPolicy implements [cache.Storage].
func (singleNode) CopyPolicy() replicate.Policy { return replicate.DefaultPolicy() }

// Unevictable implements [cache.GC].
func (n singleNode) Unevictable(ctx context.Context) (meta.InUse, error) {
	return n.jobs.GC.Unevictable(ctx)
}

// Sweep implements [cache.GC].
func (n singleNode) Sweep(context.Context) error { return n.jobs.sweep() }

// SweepElsewhere implements [cache.GC].
func (singleNode) SweepElsewhere(context.Context) {}

// Open implements [cache.Blobs].
func (n singleNode) Open(ctx context.Context, d digest.Digest) (io.ReadSeekCloser, error) {
	return n.jobs.openFile(ctx, d)
}

// OpenFrom implements [cache.Blobs].
func (n singleNode) OpenFrom(ctx context.Context, b meta.Blob, from *replicate.Upstream) (io.ReadSeekCloser, error) {
	body, _, err := from.Open(ctx, 0, from.Urgency)
	if err != nil {
		return nil, err
	}
	defer body.Close()
	content, err := io.ReadAll(body)
	if err != nil {
		return nil, err
	}
	if err := n.jobs.writeFile(b.Digest, content); err != nil {
		return nil, err
	}
	if err := from.Kept(ctx); err != nil {
		return nil, err
	}
	return n.Open(ctx, b.Digest)
}
