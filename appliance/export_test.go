package appliance

import (
	"context"
	"errors"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/cluster"
	"skerry.dev/skerry/appliance/config"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/raft"
)

// Expected calls f with each blob that the metadata says is on the disk.
func (a *Appliance) Expected(ctx context.Context, f func(b meta.Blob, present bool)) error {
	return a.gc.Expected(ctx, f)
}

// PollSoon has the other nodes asked for their state at once.
func (a *Appliance) PollSoon() { a.cluster.PollSoon() }

// LogStatus returns the state of the log.
func (a *Appliance) LogStatus() raft.Status { return a.cluster.Node.Status() }

// VerifyMetadata scans the database.
func (a *Appliance) VerifyMetadata(ctx context.Context) error { return a.meta.Verify(ctx) }

// Metadata returns the store of this node.
func (a *Appliance) Metadata() *meta.Store { return a.meta }

// Stats are the metadata's counters.
func (a *Appliance) Stats() (meta.Stats, error) { return a.meta.Stats() }

// CountPulls has pulls counted at once, and not only after a day.
func (a *Appliance) CountPulls(ctx context.Context) error { return a.meta.SetQuotas(ctx, nil, "") }

// Validate says what of a configuration makes no sense, without opening anything.
func Validate(c config.Config) error {
	_, err := c.WithDefaults()
	return err
}

// WithClock is c on a machine whose clock is wrong.
func WithClock(c config.Config, now func() time.Time) config.Config {
	c.Clock = now
	return c
}

// BeginLeaving is what a node does first that its StatefulSet has no use for.
func (a *Appliance) BeginLeaving(ctx context.Context) error { return a.members.BeginLeaving(ctx) }

// Empty returns nil when this node has no blob.
func (a *Appliance) Empty(ctx context.Context) error { return a.members.Empty(ctx, a.cluster.Self()) }

// NodeState is what may be expected of this node.
func (a *Appliance) NodeState() meta.NodeState {
	n, _ := a.meta.Node(a.cluster.Server) // none has no state
	return n.State
}

// HandOver has another node lead, if this one does.
func (a *Appliance) HandOver(ctx context.Context) error { return a.cluster.Node.Transfer(ctx, "") }

// Import does what is done with an image that a stream names in an insecure registry.
func (a *Appliance) Import(ctx context.Context, repo meta.RepoName, tag meta.Tag, from string, d digest.Digest) error {
	return a.ImportFrom(ctx, repo, tag, d, meta.Origin{Name: from, Insecure: true, Via: repo})
}

// ImportFrom is the same with an image of any origin.
func (a *Appliance) ImportFrom(
	ctx context.Context, repo meta.RepoName, tag meta.Tag, d digest.Digest, at meta.Origin,
) error {
	return a.cache.ImportFrom(ctx, repo, tag, d, at)
}

// ImportTag does what is done with a tag that moved in its stream to an image that is not here.
func (a *Appliance) ImportTag(ctx context.Context, repo meta.RepoName, tag meta.Tag) error {
	return a.cache.ImportTag(ctx, repo, tag)
}

// Passes says whether another node fetches blobs of other registries for repo.
func (a *Appliance) Passes(repo meta.RepoName) bool {
	return a.cache.Node(context.Background(), repo) != cluster.UploadNode(a.cluster.Self())
}

// Claim says where repo has a blob from.
func (a *Appliance) Claim(repo meta.RepoName, d digest.Digest) (meta.RemoteBlob, []meta.RemoteBlob, error) {
	return a.meta.RemoteBlob(repo, d)
}

// OpenOutbox has changes kept for a cluster.
func (a *Appliance) OpenOutbox(ctx context.Context, to string) error {
	return a.meta.OpenOutbox(ctx, to)
}

// CloseOutbox is what is done now and then where this node has no cluster. It returns for whom
// changes are kept after that.
func (a *Appliance) CloseOutbox(ctx context.Context) (to string, err error) {
	if err := a.kubernetes.CloseOutbox(ctx); err != nil {
		return "", err
	}
	box, err := a.meta.Outbox()
	return box.To, err
}

// Note is what came of the cluster's objects.
func (a *Appliance) Note(ctx context.Context, came resource.Kubernetes) error {
	return a.kubernetes.Registry().Note(ctx, came)
}

// ImageHost is what Images of this registry begin with.
func (a *Appliance) ImageHost() string { return a.objects.ImageHost() }

// Take does what is done with an object of a cluster, which is never refused for what it says.
func (a *Appliance) Take(ctx context.Context, doc string) error {
	_, err := a.kubernetes.Registry().Take(ctx, []byte(doc))
	return err
}

// EvictBlob lets go of a blob that can be fetched again, whoever pulls it now. It returns how many that were.
func (a *Appliance) EvictBlob(ctx context.Context, d digest.Digest) (int64, error) {
	c, err := a.meta.Copies(d)
	if err != nil || len(c) == 0 {
		return 0, err
	}
	n, _, err := a.meta.Evict(ctx, []uint64{c[0].ID})
	return n, errors.Join(err, a.gc.Sweep(ctx))
}

// PinBlob keeps the file of a blob until release is called, as a running upload does.
func (a *Appliance) PinBlob(ctx context.Context, d digest.Digest) (release func(), err error) {
	pin, err := a.storage.Blobs.Pin(ctx, d)
	if err != nil {
		return nil, err
	}
	return pin.Release, nil
}

// PutObject stores an object as an earlier version may have done.
func (a *Appliance) PutObject(ctx context.Context, kind, doc string) error {
	_, err := a.meta.PutResource(ctx, meta.Resource{Kind: kind, Name: resource.SingleName, Doc: []byte(doc)})
	return err
}

// StoredObject is an object as other nodes read it.
func (a *Appliance) StoredObject(kind string) (string, error) {
	r, err := a.meta.Resource(kind, "", resource.SingleName)
	return string(r.Doc), err
}

// Writes is how many writes of the registry run and wait under a limit.
func (a *Appliance) Writes() (running, waiting int) { return a.server.Writes() }

// WatchDisk checks the disk now.
func (a *Appliance) WatchDisk() error { return a.storage.WatchDisk() }
