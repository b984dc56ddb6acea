package appliance

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/cluster"
	"skerry.dev/skerry/appliance/images/webhook"
	"skerry.dev/skerry/appliance/images/whole"
	kubeapi "skerry.dev/skerry/appliance/kubernetes/api"
	"skerry.dev/skerry/appliance/mirror/cache"
	"skerry.dev/skerry/appliance/mirror/delta/exchange"
	"skerry.dev/skerry/appliance/mirror/importer"
	"skerry.dev/skerry/appliance/process"
	"skerry.dev/skerry/appliance/registry"
	"skerry.dev/skerry/appliance/storage/replicate"
	"skerry.dev/skerry/blobstore"
	"skerry.dev/skerry/kube/imagestream"
	"skerry.dev/skerry/meta"
)

// openRegistry opens the upstreams, and the handler that serves /v2/.
func (a *Appliance) openRegistry(ctx context.Context) error {
	secret, err := a.meta.InitSecret(ctx, "registry-http", []byte(rand.Text()))
	if err != nil {
		return fmt.Errorf("read registry secret: %w", err)
	}
	if err := a.openMirror(secret); err != nil {
		return fmt.Errorf("open upstream registries: %w", err)
	}
	a.objects.Problems = a.reporter.Problems
	a.webhooks = webhook.New(webhook.Config{
		Version: Version(), Settings: a.cfg, Log: a.log, Cluster: a.cluster, Objects: a.objects, Meta: a.meta,
	})
	a.registry, err = registry.Handler(ctx, registry.Config{
		Meta:       a.meta,
		Blobs:      a.storage.Bytes(),
		Redirect:   a.storage.Redirect(),
		Compare:    a.storage.Comparer.Compare,
		Cluster:    registryCluster{a},
		Origins:    a.cache,
		Deltas:     a.sender,
		Auth:       a.sites.AsCentre.Authorizer(a.access.Registry()),
		Public:     a.access.Public,
		Audit:      a.access.RecordRegistry,
		AuditPulls: a.cfg.AuditPulls,
		Pulled:     a.webhooks.Pulled,
		Log:        a.log,
		ReadOnly:   a.objects.ReadOnly,
		WriteState: a.storage.TakesWrites,
		Changeable: func() error { return a.server.UnderLeader() },
		MayTag:     a.policy.MayTag,
		Streams:    a.kubernetes.Pushes(),
		InUse:      a.keep.FromDeletion,
		Secret:     string(secret),
		Metrics:    a.metrics.registry,
	})
	a.kubeAPI = kubeapi.New(kubeapi.Config{
		Version: Version(), ConsoleOff: a.cfg.ConsoleOff, Log: a.log, Meta: a.meta, Authority: a.access.Authority,
		Kubernetes: a.kubernetes, Objects: a.objects, Editor: a.editor(), Importer: a.importer,
		Namespaces: a.catalog.Namespaces, Audit: a.access.RecordControl, Blob: a.storage.ReadBlob,
		Confirm: a.cluster.Confirm, Lead: a.cluster.WhileLeading, Done: a.server.Closing(),
	})
	return err
}

// openMirror opens the parts that bring in the images of other registries.
func (a *Appliance) openMirror(secret []byte) (err error) {
	a.openDeltas()
	a.cache, err = cache.New(cache.Config{
		Version: Version(), Secret: secret, DiskLow: a.cfg.DiskLow, Bucket: a.storage.Bucket != nil, Dir: a.dir,
		Inbound: &a.cluster.Inbound, Log: a.log, Meta: a.meta, Objects: a.objects, Deltas: a.receiver,
		Nodes: a.cluster, Leadership: a.cluster, Zones: a.cluster, Isolated: a.cfg.Isolated, Clock: a.cluster.Clock,
		Storage: a.storage, Blobs: a.storage.Copies.Store(), Copies: a.storage.Copies, GC: a.gc,
		Kubernetes: a.kubernetes.Reader(), Now: a.cluster.Clock.Now, ReadIndex: a.cluster.Node.ReadIndex,
		Authenticate: a.access.Authority.Authenticate, Admit: a.policy.Admit, Audit: a.access.Audit.RecordImport,
	})
	if err != nil {
		return err
	}
	a.updates = a.newUpdates()
	a.importer = importer.New(importer.Config{
		Log: a.log, Meta: a.meta, Objects: a.objects, Cluster: a.cluster, Upstreams: a.cache, Client: a.cache.Client,
		Cache: a.cache, Links: a.cache.Links, Keep: a.gc.KeepImported, Room: a.storage.Room,
	})
	return nil
}

// registryCluster gives package registry access to the other nodes.
type registryCluster struct{ a *Appliance }

var _ registry.Cluster = registryCluster{}

// Confirm implements [registry.Cluster].
func (c registryCluster) Confirm(ctx context.Context) error { return c.a.cluster.Confirm(ctx) }

// ConfirmRead implements [registry.Cluster].
func (c registryCluster) ConfirmRead(ctx context.Context) (stale bool, err error) {
	return c.a.cluster.ConfirmRead(ctx)
}

// Receiving implements [registry.Cluster].
func (c registryCluster) Receiving(u *blobstore.Upload, d digest.Digest, size int64) {
	if c.a.storage.Copies != nil {
		c.a.storage.Copies.Receiving(u, d, size)
	}
}

// Linked implements [registry.Cluster].
func (c registryCluster) Linked(d digest.Digest, _ int64) {
	if c.a.storage.Copies != nil {
		c.a.storage.Copies.Linked(d)
	}
}

// Unsettled implements [registry.Cluster].
func (c registryCluster) Unsettled(pin *blobstore.Pin, link func(context.Context) error) {
	c.a.storage.Pending.Add(pin, link)
}

// Spread implements [registry.Cluster]. It does not call ReadIndex first, because put fails if this node lacks an
// entry.
func (c registryCluster) Spread(
	ctx context.Context, blobs []digest.Digest, limit time.Duration, put func() error,
) error {
	if c.a.cluster.SingleNode() || c.a.storage.Copies == nil {
		return put()
	}
	degraded, err := c.a.storage.Copies.Admit(ctx, blobs, limit, put)
	if copying, is := errors.AsType[*replicate.CopyingError](err); is {
		return &registry.CopyingError{Done: copying.Done, Total: copying.Total}
	}
	if errors.Is(err, replicate.ErrCopies) {
		return fmt.Errorf("%w: %w", registry.ErrCopies, err)
	}
	if degraded {
		c.a.log.WarnContext(ctx, "push accepted with fewer copies than configured", "blobs", len(blobs))
	}
	return err
}

// Node implements [registry.Cluster].
func (c registryCluster) Node() string { return cluster.UploadNode(c.a.cluster.Self()) }

// Forward implements [registry.Cluster].
func (c registryCluster) Forward(w http.ResponseWriter, r *http.Request, node string) error {
	return c.a.cluster.Forward(w, r, node)
}

// openDeltas opens the two ends of deltas: for the registries that pull from this one, and for its upstreams.
func (a *Appliance) openDeltas() {
	cfg := exchange.Config{
		Log: a.log, Meta: a.meta, Uploads: a.storage.Bytes(), Open: a.storage.OpenOnce, ReadBlob: a.storage.ReadBlob,
		Compare: a.storage.Comparer.Compare, Usage: a.storage.Usage, Fits: process.Fits,
	}
	a.sender = exchange.NewSender(cfg)
	a.receiver = exchange.NewReceiver(cfg)
}

// importTag imports a tag of an image stream from its upstream.
func (a *Appliance) importTag(ctx context.Context, repo meta.RepoName, tag meta.Tag) error {
	return a.cache.ImportTag(ctx, repo, tag)
}

// streamImageLacks returns why an image of a stream cannot be pulled, or "".
func (a *Appliance) streamImageLacks(ctx context.Context, repo meta.RepoName, f imagestream.Found) (string, error) {
	return a.cache.Lacks(ctx, whole.Checker{Meta: a.meta.DB, Stat: a.storage.Glance}, repo, f)
}
