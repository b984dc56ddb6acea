package edit

import (
	"context"
	"fmt"
	"net/http"

	"github.com/opencontainers/go-digest"
	"golang.org/x/sync/errgroup"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/registry"
	"skerry.dev/skerry/meta"
)

// pinsAtOnce is how many records share a write to the log.
const pinsAtOnce = 16

// Imports has the records of imported images. Package gc implements it.
type Imports interface {
	// KeepImported records an import. Without a tag, the pruner keeps the image.
	KeepImported(ctx context.Context, repo meta.RepoName, tag meta.Tag, d digest.Digest) error
	// MoveImported calls move, and lets the records follow the repository.
	MoveImported(ctx context.Context, from, to meta.RepoName, move func() error) error
}

// PinImages implements [api.EditOperator]. It needs no more than a push, because a tag would also keep the image.
func (e *Editor) PinImages(r *http.Request, q api.HoldRequest) error {
	repo, err := meta.ParseRepoName(q.Repository)
	if err != nil {
		return err
	}
	if len(q.Digests) > api.PinMax {
		return fmt.Errorf("%w: name at most %d images", api.ErrInvalid, api.PinMax)
	}
	if _, err := e.allow(r, repo, registry.Pull, registry.Push); err != nil {
		return err
	}
	if err := e.ready(r.Context(), false); err != nil {
		return err
	}
	pinning, ctx := errgroup.WithContext(r.Context())
	pinning.SetLimit(pinsAtOnce)
	for _, d := range q.Digests {
		pinning.Go(func() error {
			if _, _, err := e.Meta.StatManifest(repo, d); meta.Absent(err) {
				return nil
			} else if err != nil {
				return err
			}
			return meta.RepeatInterrupted(func() error { return e.Imports.KeepImported(ctx, repo, "", d) })
		})
	}
	return pinning.Wait()
}
