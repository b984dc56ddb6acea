package api

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/admission"
	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/appliance/plain/human"
	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/appliance/trust"
	"skerry.dev/skerry/kube/apiserver"
	"skerry.dev/skerry/kube/imageapi"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/meta/tagmove"
)

// Editor tags and deletes images with the permissions of the client that has sent r. It is a part of
// [api.EditOperator].
type Editor interface {
	CopyImage(r *http.Request, q api.CopyRequest) (api.CopiedImage, error)
	DeleteImages(r *http.Request, q api.ImagesRequest, progress func(api.ImagesReport)) (api.ImagesReport, error)
}

// Importer reads and copies the images of other registries. Tags, Digest and Find are those of [imageapi.Upstreams].
type Importer interface {
	Tags(ctx context.Context, repository string) ([]string, error)
	Digest(ctx context.Context, image string) (digest.Digest, error)
	Find(ctx context.Context, image string) (meta.Manifest, error)
	// ImportAsPush copies an image. It returns a [*meta.QuotaError] if a push of the image would be refused.
	ImportAsPush(ctx context.Context, q api.ImportRequest, kind tagmove.Transfer, actor string) (api.ImportReport, error)
}

// imageEditor changes images with the request of the user, as skerry rm and skerry tag do.
type imageEditor struct{ editor Editor }

var _ imageapi.Images = imageEditor{}

// requestOf returns the request that ctx belongs to. It has the credentials of the user.
func requestOf(ctx context.Context) *http.Request {
	u := apiserver.UserFrom(ctx).(*user) //nolint:forcetypeassert // it comes from API.user
	return u.request.WithContext(ctx)
}

// Tag implements [imageapi.Images].
func (i imageEditor) Tag(ctx context.Context, source, target string) error {
	_, err := i.editor.CopyImage(requestOf(ctx), api.CopyRequest{Source: source, Target: target})
	return answerOf(err)
}

// Delete implements [imageapi.Images].
func (i imageEditor) Delete(ctx context.Context, name string) error {
	ignore := func(api.ImagesReport) {}
	report, err := i.editor.DeleteImages(requestOf(ctx), api.ImagesRequest{Images: []string{name}}, ignore)
	if err != nil || len(report.Refused) == 0 {
		return answerOf(err)
	}
	var reasons []string
	for n, r := range report.Refused {
		if n == reasonsMax {
			reasons = append(reasons, human.More(len(report.Refused)-n))
			break
		}
		reasons = append(reasons, r.Image+": "+r.Reason)
	}
	return fmt.Errorf("%w: %s", meta.ErrConflict, strings.Join(reasons, "; "))
}

// reasonsMax is how many images are named in an error.
const reasonsMax = 5

// upstreamImporter imports images as skerry import does, but within the quotas.
type upstreamImporter struct {
	importer Importer
	objects  Objects
	check    func(ctx context.Context, who *auth.Principal, into meta.RepoName, source string, all bool) error
}

var _ imageapi.Upstreams = upstreamImporter{}

// MayImport implements [imageapi.Upstreams].
func (u upstreamImporter) MayImport(repository string) bool {
	return u.objects.Sources().MayImport(repository)
}

// CheckAccess implements [imageapi.Upstreams].
func (u upstreamImporter) CheckAccess(ctx context.Context, into meta.RepoName, source imageapi.Source) error {
	who, err := apiserver.UserFrom(ctx).(*user).currentPrincipal() //nolint:forcetypeassert // it comes from API.user
	if err != nil {
		return refusal(err)
	}
	return answerOf(u.check(ctx, who, into, source.Name, source.All))
}

// ImportMode implements [imageapi.Upstreams].
func (u upstreamImporter) ImportMode() string { return u.objects.Sources().ImportMode() }

// Tags implements [imageapi.Upstreams].
func (u upstreamImporter) Tags(ctx context.Context, repository string) ([]string, error) {
	tags, err := u.importer.Tags(ctx, repository)
	return tags, answerOf(err)
}

// Digest implements [imageapi.Upstreams].
func (u upstreamImporter) Digest(ctx context.Context, image string) (digest.Digest, error) {
	d, err := u.importer.Digest(ctx, image)
	return d, answerOf(err)
}

// Find implements [imageapi.Upstreams].
func (u upstreamImporter) Find(ctx context.Context, image string) (meta.Manifest, error) {
	m, err := u.importer.Find(ctx, image)
	return m, answerOf(err)
}

// Import implements [imageapi.Upstreams].
func (u upstreamImporter) Import(ctx context.Context, i imageapi.Import) (digest.Digest, error) {
	q := api.ImportRequest{Source: i.Image, Repository: i.Repo, Tag: i.Tag, Mode: i.Mode}
	report, err := u.importer.ImportAsPush(ctx, q, i.Transfer, i.Actor)
	if errors.Is(err, tagmove.ErrKept) {
		return "", err
	}
	if err != nil {
		return "", answerOf(err)
	}
	if len(report.Images) == 0 {
		return "", apiserver.Refuse(http.StatusNotFound, strings.Join(report.Lacking, "; "), 0)
	}
	return report.Images[0].Digest, nil
}

// answerOf returns an error of the control API, or of another registry, in the form that package imageapi wants.
func answerOf(err error) error {
	var limit *api.LimitError
	var said *remote.Error
	code := 0
	switch {
	case err == nil:
		return nil
	case errors.Is(err, api.ErrForbidden), errors.As(err, new(*meta.QuotaError)), admission.Denied(err):
		return fmt.Errorf("%w: %w", apiserver.ErrForbidden, err)
	case errors.Is(err, api.ErrConflict):
		return fmt.Errorf("%w: %w", meta.ErrConflict, err)
	case errors.Is(err, api.ErrInvalid):
		code = http.StatusUnprocessableEntity
	case errors.Is(err, api.ErrUnsure):
		code = http.StatusServiceUnavailable
	case errors.As(err, &limit):
		return apiserver.Refuse(http.StatusTooManyRequests, err.Error(), limit.RetryAfter)
	case errors.Is(err, remote.ErrBlocked), trust.Refused(err):
		code = http.StatusForbidden
	case errors.As(err, &said):
		code = http.StatusServiceUnavailable
		if remote.Rejected(err) {
			code = said.Status
		}
	default:
		return err
	}
	return apiserver.Refuse(code, err.Error(), 0)
}
