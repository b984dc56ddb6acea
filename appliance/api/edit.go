package api

import (
	"context"
	"errors"
	"net/http"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/meta"
)

// An EditOperator deletes, restores, tags and copies images. Callers need no administrator's role: the roles that the
// registry asks for pushes and deletes are enough, so each method gets the request with its credentials.
//
// Names are written as on the command line: REPOSITORY, REPOSITORY:TAG or REPOSITORY@DIGEST. Where several images are
// meant, repository and tag may have * and ? in them.
type EditOperator interface {
	// DeleteImages deletes images, and tells how far it is. What it refuses is in the report, and the rest is done.
	DeleteImages(r *http.Request, q ImagesRequest, progress func(ImagesReport)) (ImagesReport, error)
	// UndeleteImages restores deleted images in the same way.
	UndeleteImages(r *http.Request, q ImagesRequest, progress func(ImagesReport)) (ImagesReport, error)
	// Undelete restores one tag or manifest, with everything that belongs to its image. Only administrators may ask.
	Undelete(ctx context.Context, q UndeleteRequest, actor string) error
	// DeletedImages lists what can still be restored, in one repository or, with "", in all from which the caller may
	// pull.
	DeletedImages(r *http.Request, repo meta.RepoName) ([]meta.Deleted, error)
	// Retain deletes the tags that the rules of the RetentionPolicy objects do not keep. Only administrators may ask.
	Retain(r *http.Request, q RetentionRequest, actor string) (RetentionReport, error)
	// CopyImage sets a tag to an image. If the tag is in another repository, it gets the image and everything that
	// belongs to the image.
	CopyImage(r *http.Request, q CopyRequest) (CopiedImage, error)
	// RevertTag sets a tag to an image that it pointed to before.
	RevertTag(r *http.Request, q RevertRequest) (CopiedImage, error)
	// CreateStream creates the image stream of a repository in the Kubernetes cluster of the registry. It returns
	// [ErrInvalid] if there is no such cluster, or if the cluster does not accept the stream.
	CreateStream(r *http.Request, repo meta.RepoName, q StreamRequest) error
}

// ImagesRequest names images.
type ImagesRequest struct {
	Images []string `json:"images"`
	DryRun bool     `json:"dryRun,omitempty"`
}

// ImagesReport tells how a change of several images ended. While the change runs, it has Done and Total only.
type ImagesReport struct {
	DryRun  bool           `json:"dryRun,omitempty"`
	Images  []ChangedImage `json:"images"`
	Refused []RefusedImage `json:"refused"`
	// Manifests counts the manifests that were deleted or restored, with the parts of multi-platform images,
	// signatures and other artifacts that belong to an image.
	Manifests int `json:"manifests"`
	// FreedBytes become free at the first garbage collection after Until. Before that, the images can be restored.
	FreedBytes int64     `json:"freedBytes,omitempty"`
	Until      time.Time `json:"until,omitzero"`

	Done  int `json:"done,omitempty"`
	Total int `json:"total,omitempty"`
}

// A ChangedImage is an image that was deleted or restored.
type ChangedImage struct {
	Repository meta.RepoName `json:"repository"`
	Digest     digest.Digest `json:"digest"`
	Tags       []meta.Tag    `json:"tags"` // those that were deleted or restored
	// Kept says that only the tags were deleted, because another tag or a multi-platform image needs the image.
	Kept bool `json:"kept,omitempty"`
}

// A RefusedImage is an image that stays as it is.
type RefusedImage struct {
	Image  string `json:"image"`
	Reason string `json:"reason"`
}

// CopyRequest asks for a tag, or for a copy in another repository.
type CopyRequest struct {
	Source string `json:"source"`
	Target string `json:"target"` // without a tag: that of Source
}

// RevertRequest asks for an earlier image of a tag.
type RevertRequest struct {
	Image    string `json:"image"`              // REPOSITORY:TAG
	Revision int64  `json:"revision,omitempty"` // a generation of its history; 0 means the image before the present one
}

// A CopiedImage is an image that got a tag.
type CopiedImage struct {
	Repository meta.RepoName `json:"repository"`
	Tag        meta.Tag      `json:"tag,omitempty"`
	Digest     digest.Digest `json:"digest"`
	Was        digest.Digest `json:"was,omitempty"` // to which the tag pointed before; absent for a new tag
	Manifests  int           `json:"manifests"`     // that were copied from another repository
	Blobs      int           `json:"blobs"`         // that were linked from another repository
}

const (
	imagesDeletePath   = Prefix + "/images/delete"
	imagesUndeletePath = Prefix + "/images/undelete"
	imagesCopyPath     = Prefix + "/images/copy"
	imagesRevertPath   = Prefix + "/images/revert"
)

// edits serves an EditOperator.
func (h handler) edits(mux *http.ServeMux) {
	op := h.Operator
	many := func(change func(*http.Request, ImagesRequest, func(ImagesReport)) (ImagesReport, error)) operation {
		return func(w http.ResponseWriter, r *http.Request, _ string) error {
			var q ImagesRequest
			if err := readJSON(r, &q); err != nil {
				return err
			}
			return h.stream(w, r, func(ctx context.Context, send func(event)) error {
				report, err := change(r.WithContext(ctx), q, func(p ImagesReport) { send(event{Images: &p}) })
				if err == nil {
					send(event{Images: &report})
				}
				return err
			})
		}
	}
	deleted := func(r *http.Request, _ string, _ struct{}) ([]meta.Deleted, error) {
		repo := meta.RepoName(r.URL.Query().Get("repository"))
		if _, err := meta.ParseRepoName(string(repo)); repo != "" && err != nil {
			return nil, err
		}
		return op.DeletedImages(r, repo)
	}
	mux.Handle("GET "+Prefix+"/deleted", h.known(answer(deleted)))
	mux.Handle("POST "+imagesDeletePath, h.known(many(op.DeleteImages)))
	mux.Handle("POST "+imagesUndeletePath, h.known(many(op.UndeleteImages)))
	retained := func(r *http.Request, actor string, q RetentionRequest) (RetentionReport, error) {
		return op.Retain(r, q, actor)
	}
	mux.Handle("POST "+retentionPath, h.admitted(answer(retained)))
	copied := func(r *http.Request, _ string, q CopyRequest) (CopiedImage, error) { return op.CopyImage(r, q) }
	mux.Handle("POST "+imagesCopyPath, h.known(answer(copied)))
	revert := func(r *http.Request, _ string, q RevertRequest) (CopiedImage, error) { return op.RevertTag(r, q) }
	mux.Handle("POST "+imagesRevertPath, h.known(answer(revert)))
	created := func(r *http.Request, actor string, q StreamRequest) (struct{}, error) {
		repo, err := meta.ParseRepoName(r.URL.Query().Get("repository"))
		if err == nil {
			err = op.CreateStream(r, repo, q)
		}
		h.Audit(r, actor, err)
		return struct{}{}, err
	}
	mux.Handle("POST "+streamsPath, h.known(answer(created)))
}

// known runs f for callers that Admit knows, also if they may not administer the registry. f must check what they may
// do, and record it.
func (h handler) known(f operation) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		actor, err := h.Admit(r)
		if actor == auth.ActorLocal {
			r = r.WithContext(auth.WithEdit(auth.WithLocal(r.Context())))
		}
		if err == nil || errors.Is(err, ErrForbidden) {
			err = f(w, r, actor)
		}
		if err != nil {
			h.fail(w, r, err)
		}
	})
}

// DeleteImages is [EditOperator.DeleteImages].
func (c *Client) DeleteImages(ctx context.Context, q ImagesRequest, progress func(ImagesReport)) (ImagesReport, error) {
	return c.changeImages(ctx, imagesDeletePath, q, progress)
}

// UndeleteImages is [EditOperator.UndeleteImages].
func (c *Client) UndeleteImages(
	ctx context.Context, q ImagesRequest, progress func(ImagesReport),
) (ImagesReport, error) {
	return c.changeImages(ctx, imagesUndeletePath, q, progress)
}

func (c *Client) changeImages(
	ctx context.Context, path string, q ImagesRequest, progress func(ImagesReport),
) (last ImagesReport, err error) {
	err = c.stream(ctx, path, q, func(e event) {
		if e.Images != nil {
			last = *e.Images
			progress(last)
		}
	})
	return last, err
}

// CopyImage is [EditOperator.CopyImage].
func (c *Client) CopyImage(ctx context.Context, q CopyRequest) (i CopiedImage, err error) {
	return i, c.call(ctx, http.MethodPost, imagesCopyPath, q, &i)
}

// RevertTag is [EditOperator.RevertTag].
func (c *Client) RevertTag(ctx context.Context, q RevertRequest) (i CopiedImage, err error) {
	return i, c.call(ctx, http.MethodPost, imagesRevertPath, q, &i)
}
