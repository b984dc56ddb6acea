package node_test

import (
	"errors"
	"testing"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance"
	"skerry.dev/skerry/appliance/cluster"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/test/faketime"
)

// withClock returns c for a machine whose clock is wrong.
func withClock(c appliance.Config, now func() time.Time) appliance.Config {
	c.Clock = now
	return c
}

// countPulls starts the counting of pulls now, and not only after a day.
func countPulls(t *testing.T, a *appliance.Appliance) error {
	return a.Parts().Meta.SetQuotas(t.Context(), nil, "")
}

// nodeState returns the state of the node in the metadata, or the zero value if it has no record.
func nodeState(a *appliance.Appliance) meta.NodeState {
	n, _ := a.Parts().Meta.Node(a.Parts().Cluster.Server)
	return n.State
}

// importImage imports an image that a stream names in an insecure registry.
func importImage(
	t *testing.T, a *appliance.Appliance, repo meta.RepoName, tag meta.Tag, from string, d digest.Digest,
) error {
	ctx := faketime.Context(t.Context())
	return a.Parts().Cache.ImportFrom(ctx, repo, tag, d, meta.Origin{Name: from, Insecure: true, Via: repo})
}

// fetchesThroughPeer reports whether another node fetches the blobs of upstreams for repo.
func fetchesThroughPeer(t *testing.T, a *appliance.Appliance, repo meta.RepoName) bool {
	return a.Parts().Cache.Node(t.Context(), repo) != cluster.UploadNode(a.Parts().Cluster.Self())
}

// closeOutbox runs the job of a node without Kubernetes. It returns the receiver for which changes are still kept.
func closeOutbox(t *testing.T, a *appliance.Appliance) (to string, err error) {
	if err := a.Parts().Kubernetes.CloseOutbox(t.Context()); err != nil {
		return "", err
	}
	box, err := a.Parts().Meta.Outbox()
	return box.To, err
}

// takeObject stores an object as if it came from Kubernetes. Such an object is never rejected for its content.
func takeObject(t *testing.T, a *appliance.Appliance, doc string) error {
	_, err := a.Parts().Kubernetes.Registry().Take(t.Context(), []byte(doc))
	return err
}

// evictBlob evicts a blob that can be fetched again, even during a pull. It returns the number of evicted blobs.
func evictBlob(t *testing.T, a *appliance.Appliance, d digest.Digest) (int64, error) {
	c, err := a.Parts().Meta.Copies(d)
	if err != nil || len(c) == 0 {
		return 0, err
	}
	n, _, err := a.Parts().Meta.Evict(t.Context(), []uint64{c[0].ID})
	return n, errors.Join(err, a.Parts().GC.Sweep(t.Context()))
}

// pinBlob keeps the file of a blob until release is called, as a running upload does.
func pinBlob(t *testing.T, a *appliance.Appliance, d digest.Digest) (release func(), err error) {
	pin, err := a.Parts().Storage.Blobs.Pin(t.Context(), d)
	if err != nil {
		return nil, err
	}
	return pin.Release, nil
}

// putObject stores an object without checks, as an earlier version may have done.
func putObject(t *testing.T, a *appliance.Appliance, kind, doc string) error {
	r := meta.Resource{Kind: kind, Name: resource.SingleName, Doc: []byte(doc)}
	_, err := a.Parts().Meta.PutResource(t.Context(), r)
	return err
}

// storedObject returns an object as other nodes read it.
func storedObject(a *appliance.Appliance, kind string) (string, error) {
	r, err := a.Parts().Meta.Resource(kind, "", resource.SingleName)
	return string(r.Doc), err
}
