package registry

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/registry/deletion"
	"skerry.dev/skerry/meta"
)

// openshiftPruner is the service account of OpenShift's nightly pruning job.
const openshiftPruner = "system:serviceaccount:openshift-image-registry:pruner"

// serveDelete deletes a manifest, a tag or a blob. It ignores writeState, because deletes must be possible on a full
// disk.
//
// A request of OpenShift's pruning job succeeds, but deletes nothing (ADR 181). The job's rules delete images that pods
// run, and a failed job degrades the cluster. The registry's own pruner frees the space instead.
func (h *frontHandler) serveDelete(w http.ResponseWriter, r *http.Request, t target) error {
	actor, err := h.allow(w, r, Access{t.repo, Delete})
	if err != nil {
		return err
	}
	if actor == openshiftPruner {
		h.log.DebugContext(r.Context(), "delete of OpenShift's pruner ignored", "repo", t.repo, "digest", t.digest)
		omitEvent(w)
		w.Header()["Content-Length"] = valueZero
		w.WriteHeader(http.StatusAccepted)
		return nil
	}
	if err := h.checkNotReadOnly(); err != nil {
		return err
	}
	if t.kind == kindManifest {
		return h.deleteManifest(w, r, t, actor)
	}
	delete(w.Header(), headVersion) // App adds this header itself
	h.app.ServeHTTP(w, r.WithContext(withGrant(r.Context(), grant{actor: actor})))
	return nil
}

// deleteManifest deletes a tag, or a manifest with all its tags and its parts.
func (h *frontHandler) deleteManifest(w http.ResponseWriter, r *http.Request, t target, actor string) (err error) {
	if h.streams != nil && h.streams.Synced(t.repo) {
		ctx := r.Context()
		admit := func() error { return h.streams.AdmitDelete(ctx, t.repo, t.tag, t.digest) }
		if err := h.confirmRefusal(ctx, admit); err != nil {
			return err
		}
	}
	repo := h.repository(t.repo, actor)
	switch {
	case t.digest != "":
		err = h.deleteImage(w, r, repo, t.digest)
	case t.tag != "":
		var was *digest.Digest
		if was, err = h.checkPreconditions(w, r, t.repo, t.tag); err == nil {
			err = repo.deleteTag(r.Context(), t.tag, was)
		}
	default:
		err = unknown(t)
	}
	if errors.Is(err, deletion.ErrChanged) {
		return &httpError{status: http.StatusConflict, code: codeDenied, message: deletion.ErrChanged.Error()}
	}
	if err != nil {
		return err
	}

	w.Header()["Content-Length"] = valueZero
	w.WriteHeader(http.StatusAccepted)
	return nil
}

// deleteImage deletes a manifest, and then the parts that nothing else needs.
func (h *frontHandler) deleteImage(w http.ResponseWriter, r *http.Request, repo repository, d digest.Digest) error {
	tags, err := h.meta.TagsOn(repo.name, d)
	if err != nil {
		return err
	}
	addTags(w, tags)
	err = repo.deleteManifest(r.Context(), d)
	if errors.Is(err, meta.ErrNotFound) && deletion.WentAlong(h.meta, repo.name, d) {
		return nil // many clients delete an index, and then each of its parts
	}
	if err != nil || isOwn(r) {
		return err
	}
	parts := deletion.Run{Meta: h.meta, Actor: repo.actor, Done: func(did deletion.Result) {
		if did.Gone {
			h.metrics.manifestDeleted.Inc()
			h.auditPart(w, r, repo.name, did.StoredManifest)
		}
	}}
	// The client cannot ask for the parts again, because the image is gone. So they go even if the client does.
	err = parts.Parts(context.WithoutCancel(r.Context()), repo.name, d, h.inUse)
	if errors.Is(err, deletion.ErrUseUnknown) {
		h.log.WarnContext(r.Context(), "parts of a deleted image are kept", "repo", repo.name, "digest", d, "err", err)
		return nil
	}
	return err
}

// deleteManifest deletes a manifest and all its tags, unless it is a part of another image.
func (r repository) deleteManifest(ctx context.Context, d digest.Digest) error {
	err := r.catchUp(ctx) // an index may have been pushed to another node
	if err == nil {
		err = deletion.Manifest(ctx, r.meta, r.name, d, r.actor)
	}
	if errors.Is(err, deletion.ErrPart) {
		return &httpError{status: http.StatusForbidden, code: codeDenied, message: err.Error()}
	}
	if err != nil {
		return fmt.Errorf("delete manifest %s@%s: %w", r.name, d, err)
	}
	r.metrics.manifestDeleted.Inc()
	r.log.InfoContext(ctx, "manifest deleted", "repo", r.name, "digest", d, "actor", r.actor)
	return nil
}

// deleteTag deletes a tag, but not its manifest. If was is not nil, the tag must have that manifest.
func (r repository) deleteTag(ctx context.Context, tag meta.Tag, was *digest.Digest) error {
	if err := deletion.Tag(ctx, r.meta, r.name, tag, was, r.actor); err != nil {
		return fmt.Errorf("delete tag %s:%s: %w", r.name, tag, tagChanged(err))
	}
	r.metrics.tagDeleted.Inc()
	r.log.InfoContext(ctx, "tag deleted", "repo", r.name, "tag", tag, "actor", r.actor)
	return nil
}
