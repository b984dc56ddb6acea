package importer

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/admission"
	"skerry.dev/skerry/appliance/oci/graph"
	"skerry.dev/skerry/appliance/oci/manifest"
	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/appliance/remote/source"
	"skerry.dev/skerry/appliance/trust"
	"skerry.dev/skerry/meta"
)

const (
	// relistEvery is how often a mirror lists the referrers of all manifests of an image. It is also how long an image
	// counts as new.
	relistEvery = 24 * time.Hour
	// listedMax is for how many images the time of that list is remembered.
	listedMax = 50_000
)

// A referrersState is what a mirror remembers about the referrers of an image.
type referrersState struct {
	at            time.Time // of the last thorough run
	signaturesDue bool      // the next run lists the referrers of the manifests under signature tags
}

// An originSource is the [graph.Source] for one image. It reads manifests from the local repository first.
//
// An import lists the referrers of every manifest. A mirror does that daily, after a restart, and whenever a new part
// arrives. During the first day of an image, its other runs list those of the index, the platforms and the referrers.
// To spread the requests, a thorough run leaves the referrers of known signature tags to the next run.
type originSource struct {
	*source.Registry
	i     *transfer
	local graph.Stored
	root  digest.Digest
	last  referrersState

	thorough bool                   // all referrers are listed
	changed  bool                   // a new manifest has arrived, so they are listed from now on
	young    bool                   // the image is in its first day
	watched  map[digest.Digest]bool // the manifests whose referrers are listed in any case
	deferred map[digest.Digest]bool // the signatures whose referrers are left to the next run
}

func (i *imageTransfer) newOrigin() *originSource {
	o := &originSource{
		Registry: i.from, i: i.transfer, local: graph.Stored{DB: i.Meta.DB, Repo: i.repo}, root: i.root,
		watched: map[digest.Digest]bool{}, deferred: map[digest.Digest]bool{},
	}
	o.last, _ = i.listed.Get(o.key())
	o.thorough = !i.scheduled || time.Since(o.last.at) >= relistEvery
	m, _, err := i.Meta.StatManifest(i.repo, i.root)
	o.young = err != nil || time.Since(m.Pushed) < relistEvery
	if o.thorough || i.sample == nil || i.sample[i.as] {
		o.Doubt(i.root)
	}
	return o
}

func (o *originSource) key() string { return fmt.Sprintf("%s@%s %v", o.i.repo, o.root, o.i.platforms) }

// Manifest implements [graph.Source].
func (o *originSource) Manifest(ctx context.Context, d digest.Digest) (mediaType string, payload []byte, err error) {
	if err := o.i.admission.CheckBlock(d); admission.Denied(err) {
		return "", nil, graph.Blocked(err)
	} else if err != nil {
		return "", nil, err
	}
	if mediaType, payload, err = o.local.Manifest(ctx, d); !errors.Is(err, graph.ErrAbsent) {
		return mediaType, payload, err
	}
	return o.Registry.Manifest(ctx, d)
}

// Resolve implements [graph.Source]. While a source fails, the signature tag of another one must not take away a
// stored signature, which clients may require.
func (o *originSource) Resolve(ctx context.Context, tag string) (digest.Digest, error) {
	d, err := o.Registry.Resolve(ctx, tag)
	if d == "" || !errors.Is(err, remote.ErrUnsure) {
		return d, err
	}

	if stored, missing := o.local.Resolve(ctx, tag); missing == nil && !o.includes(ctx, d, stored) {
		return stored, err
	}
	return d, err
}

// includes reports whether a manifest is known to have all layers of an older one, as after a further signature.
func (o *originSource) includes(ctx context.Context, newer, older digest.Digest) bool {
	_, newPayload, err := o.Manifest(ctx, newer)
	if err != nil {
		return false
	}
	_, oldPayload, err := o.local.Manifest(ctx, older)
	if err != nil {
		return false
	}

	layers := manifest.Stored(newPayload).Layers
	for _, old := range manifest.Stored(oldPayload).Layers {
		same := func(l ocispec.Descriptor) bool {
			return l.Digest == old.Digest && maps.Equal(l.Annotations, old.Annotations)
		}
		if !slices.ContainsFunc(layers, same) {
			return false
		}
	}
	return true
}

// Referrers implements [graph.Source].
func (o *originSource) Referrers(ctx context.Context, d digest.Digest) ([]ocispec.Descriptor, error) {
	if o.thorough && !o.deferred[d] || o.changed || o.watched[d] {
		return o.Registry.Referrers(ctx, d)
	}
	return o.local.Referrers(ctx, d)
}

// arrived must be called with each manifest of the walk, before it is stored.
func (o *originSource) arrived(n graph.Node) {
	if _, _, err := o.i.Meta.StatManifest(o.i.repo, n.Digest); meta.Absent(err) {
		o.changed = true
		o.listAllNext() // this run may fail, and has skipped the manifests before n
	}
	o.watched[n.Digest] = o.young && (!n.Attached || !n.Entry && len(n.Tags) == 0)
	if n.Parent == "" || !slices.Contains(n.Tags, trust.Tag(n.Parent)) {
		return
	}
	if o.last.signaturesDue {
		o.watched[n.Digest] = true
	} else if o.i.scheduled && !o.changed {
		o.deferred[n.Digest] = true
	}
}

// listAllNext makes the next run list all referrers.
func (o *originSource) listAllNext() { o.i.listed.Add(o.key(), referrersState{signaturesDue: true}) }

// finished records the result of the walk. After a gap in the attachments, the next run must find the gap again.
func (o *originSource) finished(g graph.Graph) {
	for _, gap := range g.Gaps {
		if gap.Attached {
			o.listAllNext()
			return
		}
	}
	switch {
	case !o.i.scheduled:
	case o.thorough:
		o.i.listed.Add(o.key(), referrersState{at: time.Now(), signaturesDue: len(o.deferred) > 0})
	case o.last.signaturesDue && !o.changed:
		o.i.listed.Add(o.key(), referrersState{at: o.last.at})
	}
}
