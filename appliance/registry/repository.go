package registry

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/admission"
	"skerry.dev/skerry/appliance/lru"
	"skerry.dev/skerry/appliance/registry/deletion"
	"skerry.dev/skerry/blobstore"
	"skerry.dev/skerry/meta"
)

// linkTimeout is how long a committed blob waits for its link in the metadata. Clients may give up after 30 s.
const linkTimeout = 20 * time.Second

// A namespace has all repositories. It is immutable except for sent, and implements distribution.Namespace
// (services.go).
type namespace struct {
	meta     *meta.Store
	blobs    Blobs
	redirect func(*http.Request, digest.Digest) (string, error) // nil if clients are never redirected
	cluster  Cluster                                            // nil if this is the only node
	origins  Origins                                            // nil if there are none
	deltas   Deltas                                             // nil if all layers are sent whole
	compare  func(context.Context, digest.Digest)               // Config.Compare
	byRule   deletion.ByRule                                    // Config.DeletedByRule
	sent     lru.Cache[blobDownload, *atomic.Int64]             // the number of sent bytes
	log      *slog.Logger
	metrics  *Metrics

	admission *admission.Checker
	mover     *admission.Mover
}

// A repository is one repository, used by one actor. The caller must have authorized the actor. Both the front and App
// use it. Its errors are those of meta and blobstore, and httpErrors.
type repository struct {
	*namespace
	name     meta.RepoName
	actor    string
	noDeltas bool // the actor must not read some of its blobs
}

// repository returns a repository for an actor.
func (n *namespace) repository(name meta.RepoName, actor string) repository {
	return repository{namespace: n, name: name, actor: actor}
}

// uploadScope returns the owner of an upload. Only the actor who started an upload in a repository can find it. Others
// cannot, even if they know its ID and may push to the repository. The blob store keeps a hash of the scope in the name
// of the upload's file, so a restart loses nothing. The name of a repository has no spaces, so the scope is
// unambiguous.
func (r repository) uploadScope() string { return string(r.name) + " " + r.actor }

// A manifestPush is a manifest to be stored. The digest was computed from the payload.
type manifestPush struct {
	digest    digest.Digest
	mediaType string
	payload   []byte
	tags      []meta.Tag
	was       *digest.Digest // see [meta.PutManifest]
	waitLimit time.Duration  // see [copyWaitLimit]
	stored    func()         // if not nil, it is called before the push waits for a scan
}

// push stores a manifest and sets its tags. That is one command in the log, unless the gate guards a tag. The command
// checks that everything referenced is linked. push returns the parsed manifest.
func (r repository) push(ctx context.Context, p manifestPush) (Manifest, error) {
	var m Manifest
	err := r.confirmRefusal(ctx, func() (err error) {
		if err := r.admission.CheckPayload(p.digest, p.payload); err != nil {
			return err
		}
		m, err = r.parse(ctx, p)
		return err
	})
	if err != nil {
		return m, err
	}
	c := meta.PutManifest{
		Repo: r.name, Digest: p.digest, MediaType: m.MediaType, Payload: p.payload, Actor: r.actor,
		Blobs: m.Blobs, Manifests: m.Manifests, Unlimited: r.exemptFromQuotas(),
		Subject: m.Subject, ArtifactType: m.ArtifactType, Annotations: m.Annotations,
	}
	if err := r.classifyReferences(ctx, m, &c); err != nil {
		return m, err
	}
	err = r.mover.Move(ctx, admission.Move{
		Repo: r.name, Tags: p.tags, Digest: p.digest, Payload: p.payload, Actor: r.actor,
		Limit: p.waitLimit, Confirm: r.catchUp,
		Put: func(tags []meta.Tag, was *digest.Digest) error {
			c.Tags, c.Was = tags, was
			return r.put(ctx, p, c)
		},
	})
	if err != nil {
		return m, fmt.Errorf("put manifest %s@%s: %w", r.name, p.digest, err)
	}
	r.metrics.manifestPushed.Inc()
	r.log.InfoContext(ctx, "manifest pushed", "repo", r.name, "digest", p.digest, "tags", p.tags, "actor", r.actor)
	return m, nil
}

// put proposes one command of a push. The client's condition replaces the condition of c.
func (r repository) put(ctx context.Context, p manifestPush, c meta.PutManifest) error {
	if p.was != nil && len(c.Tags) > 0 {
		c.Was = p.was
	}
	if err := deletion.CheckRecall(r.meta, r.name, c.Manifests, r.byRule); err != nil {
		return err
	}

	err := r.putWhenReplicated(ctx, c.Blobs, p.waitLimit, func() error { return r.putOnce(ctx, c) })
	switch {
	case errors.Is(err, ErrCopies):
		return r.orClaimed(c.Blobs, err)
	case err != nil && p.was != nil:
		return tagChanged(err)
	case err != nil:
		return err
	}
	if p.stored != nil {
		p.stored()
	}
	return deletion.Recall(ctx, r.meta, r.name, c.Manifests, r.byRule, r.actor)
}

// classifyReferences decides whether ambiguous references are blobs or manifests, by what the repository has. The
// metadata checks again when it applies the command. If a blob is unlinked in between, the push fails, and no reference
// is left dangling.
func (r repository) classifyReferences(ctx context.Context, m Manifest, c *meta.PutManifest) error {
	if len(m.Foreign)+len(m.Either) > 0 {
		if err := r.catchUp(ctx); err != nil { // the content may have been pushed to another node
			return err
		}
	}
	for _, d := range m.Foreign {
		_, err := r.meta.Blob(r.name, d)
		linked, err := known(err)
		if err != nil {
			return err
		}
		if linked { // a client has pushed the layer anyway, so keep it as long as the manifest
			c.Blobs = append(c.Blobs, d)
		}
	}
	for _, e := range m.Either {
		_, err := r.meta.Blob(r.name, e.Digest)
		linked, err := known(err)
		if err != nil {
			return err
		}
		if linked {
			c.Blobs = append(c.Blobs, e.Digest)
			continue
		}
		_, _, err = r.meta.StatManifest(r.name, e.Digest)
		here, err := known(err)
		if err != nil {
			return err
		}
		if here || e.Sparse {
			c.Manifests = append(c.Manifests, e.Digest)
		} else {
			c.Blobs = append(c.Blobs, e.Digest) // then the metadata reports it as missing
		}
	}
	return nil
}

// known reports whether a lookup found something. It returns other errors than "not found".
func known(err error) (bool, error) {
	if errors.Is(err, meta.ErrNotFound) || errors.Is(err, meta.ErrRepositoryUnknown) {
		return false, nil
	}
	return err == nil, err
}

// deleteBlob removes a blob from this repository. Other repositories that link the blob keep it.
func (r repository) deleteBlob(ctx context.Context, d digest.Digest) error {
	if err := r.meta.UnlinkBlob(ctx, r.name, d, r.actor); err != nil {
		return fmt.Errorf("delete blob %s@%s: %w", r.name, d, err)
	}
	r.metrics.blobDeleted.Inc()
	r.log.InfoContext(ctx, "blob deleted", "repo", r.name, "digest", d, "actor", r.actor)
	return nil
}

// open opens a blob of this repository. Missing bytes are an error of this registry (I6) and no 404, because the
// metadata has the blob. The caller must close the file.
func (r repository) open(ctx context.Context, b meta.Blob) (io.ReadSeekCloser, error) {
	f, err := r.blobs.Open(ctx, b.Digest)
	if errors.Is(err, blobstore.ErrNotFound) {
		err = bytesMissing(b.Digest, err)
	}
	return f, err
}

// mount links d from another repository, which the caller must be allowed to pull. It returns false if the bytes or the
// link in that repository are missing.
func (r repository) mount(ctx context.Context, from meta.RepoName, d digest.Digest) (meta.Blob, bool, error) {
	var pin *blobstore.Pin // so that d is not collected before it is linked
	err := r.confirmRefusal(ctx, func() (err error) {
		pin, err = r.blobs.Pin(ctx, d)
		return err
	})
	if errors.Is(err, blobstore.ErrNotFound) {
		return meta.Blob{}, false, nil
	}
	if err != nil {
		return meta.Blob{}, false, fmt.Errorf("mount blob %s: %w", d, err)
	}
	defer pin.Release()

	var b meta.Blob
	err = meta.RepeatInterrupted(func() (err error) {
		b, err = r.meta.MountBlob(ctx, r.name, from, d, r.actor)
		return err
	})
	mounted, err := known(err)
	if err != nil {
		return meta.Blob{}, false, fmt.Errorf("mount blob %s from %s: %w", d, from, err)
	}
	if mounted {
		r.metrics.blobMounted.Inc()
		r.log.DebugContext(ctx, "blob mounted", "repo", r.name, "digest", d, "from", from, "actor", r.actor)
	}
	return b, mounted, nil
}

// commit publishes u as d, and links d to this repository. If it returns [blobstore.ErrDigest], the caller must still
// cancel u.
func (r repository) commit(ctx context.Context, u *blobstore.Upload, d digest.Digest) error {
	size := u.Size()
	// Even if the client goes away after the last byte, the blob is stored, because the client or another one will need
	// it.
	ctx = context.WithoutCancel(ctx)
	pin, err := u.Commit(ctx, d)
	if err != nil {
		return err
	}
	// A crash here leaves bytes that no metadata knows. The client got no answer, so it pushes the blob again. If it does
	// not, the next scrub removes the bytes.
	link := func(ctx context.Context) error { return r.meta.LinkBlob(ctx, r.name, d, size, r.actor) }
	ctx, cancel := context.WithTimeout(ctx, linkTimeout)
	defer cancel()
	err = meta.RepeatInterrupted(func() error { return link(ctx) })
	if errors.Is(err, meta.ErrUnsettled) && r.cluster != nil {
		r.cluster.Unsettled(pin, link)
	} else {
		pin.Release()
	}
	if err != nil {
		return fmt.Errorf("link blob %s@%s: %w", r.name, d, err)
	}
	r.announceBlob(d, size)
	r.metrics.blobPushed.Inc()
	r.log.DebugContext(ctx, "blob pushed", "repo", r.name, "digest", d, "bytes", size, "actor", r.actor)
	return nil
}
