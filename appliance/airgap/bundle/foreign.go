package bundle

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"path"
	"slices"
	"strings"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/remote"
)

// A foreignRegistry is a registry of any vendor. It gets only requests that the OCI Distribution Specification 1.0
// requires, and optional ones that have a fallback (ADR 113).
type foreignRegistry struct {
	Registries
	host, prefix string
	pusher       *remote.Pusher
}

// Target returns the registry at host, which need not be a Skerry. It lists only the repositories below prefix, which
// may be "". If readOnly is true, the credentials need no permission to push.
func (r Registries) Target(host, prefix string, readOnly bool) Target {
	return Target{Base: "https://" + host, foreign: &foreignRegistry{r, host, prefix, r.Client.Pusher(readOnly)}}
}

func (f *foreignRegistry) at(repository string) remote.Repository {
	return f.repository(f.host+"/"+repository, "")
}

// sendOnce sends a request about a repository. The body of the response is in memory.
func (f *foreignRegistry) sendOnce(repository string, r *http.Request) (*http.Response, error) {
	answer, err := f.pusher.Do(f.at(repository), r)
	switch statusOf(err) {
	case http.StatusUnauthorized, http.StatusForbidden:
		return nil, fmt.Errorf("%w; log in with podman login %s or use --authfile, and check that the project exists "+
			"and that the account can push to it", err, f.host)
	case http.StatusBadRequest: // Quay's token service checks the name
		return nil, fmt.Errorf("%w; use --max-depth if the registry limits nested names", err)
	}
	if err != nil && statusOf(err) == 0 && !f.at(repository).Insecure && !f.Client.Answered(f.host) {
		return nil, fmt.Errorf("%w; if the registry uses plain HTTP, add --insecure %s", err, f.host)
	}
	return answer, err
}

// send is like sendOnce, but repeats the request after temporary failures. A body must be in memory. If optional is
// true, send gives up after a few seconds.
func (f *foreignRegistry) send(repository string, r *http.Request, optional bool) (*http.Response, error) {
	attempt := func() (*http.Response, error) {
		if r.GetBody != nil {
			r.Body, _ = r.GetBody() // cannot fail for bytes
		}
		return f.sendOnce(repository, r)
	}
	if !optional {
		return withRetries(r.Context(), f.Registries, attempt)
	}
	for retry := (remote.Retry{Waits: f.Waits}); ; {
		answer, err := attempt()
		if statusOf(err) == 0 && remote.Temporary(err) { // a push would not reach the registry either
			return f.send(repository, r, false)
		}
		if !retry.Within(r.Context(), err, remote.ShortFailure) {
			return answer, err
		}
	}
}

// repositories lists the repositories below the prefix.
func (f *foreignRegistry) repositories(ctx context.Context) ([]string, error) {
	at := f.at(path.Join(f.prefix, remote.CatalogName))
	all, err := withRetries(ctx, f.Registries, func() ([]string, error) { return f.Client.Catalog(ctx, at) })
	outside := func(name string) bool { return f.prefix != "" && !strings.HasPrefix(name, f.prefix+"/") }
	return slices.DeleteFunc(all, outside), err
}

func (f *foreignRegistry) tags(ctx context.Context, repository string) ([]string, error) {
	tags, err := f.Tags(ctx, f.host+"/"+repository)
	if remote.Missing(err) {
		return nil, nil
	}
	return tags, err
}

// statusOf returns the HTTP status with which a registry has caused err, or 0.
func statusOf(err error) int {
	if refused := new(RefusedError); errors.As(err, &refused) {
		return refused.Status
	}
	if failed := new(remote.Error); errors.As(err, &failed) {
		return failed.Status
	}
	return 0
}

// unsupported reports whether a registry has declined an optional request. Registries use many statuses for that.
func unsupported(err error) bool {
	return statusOf(err) >= http.StatusBadRequest && !remote.Temporary(err)
}

// startUpload returns the location of a new upload, or nil if the registry has mounted the blob that query names.
func (f *foreignRegistry) startUpload(ctx context.Context, repository string, query url.Values) (*url.URL, error) {
	at := url.URL{Scheme: "https", Host: f.host, Path: "/v2/" + repository + "/blobs/uploads/", RawQuery: query.Encode()}
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, at.String(), nil)
	if err != nil {
		return nil, err
	}
	answer, err := f.sendOnce(repository, r)
	if err != nil {
		return nil, err
	}
	defer answer.Body.Close()
	switch {
	case answer.StatusCode == http.StatusCreated && query.Has("mount"):
		return nil, nil
	case answer.StatusCode == http.StatusAccepted:
		return answer.Location()
	}
	return nil, fmt.Errorf("%w; check that the project exists, and use --max-depth if the registry limits nested names",
		refusal("start an upload to "+repository, answer))
}

// finishUpload sends an entire blob to the location of an upload, and closes body.
func (f *foreignRegistry) finishUpload(
	ctx context.Context, repository string, at *url.URL, b Blob, body io.ReadCloser,
) error {
	defer body.Close()
	separator := "?"
	if at.RawQuery != "" { // it may be signed, so it must not be encoded again
		separator = "&"
	}
	r, err := http.NewRequestWithContext(ctx, http.MethodPut,
		at.String()+separator+"digest="+url.QueryEscape(b.Digest.String()), body)
	if err != nil {
		return err
	}
	r.ContentLength = b.Size
	r.Header.Set("Content-Type", "application/octet-stream")
	answer, err := f.sendOnce(repository, r)
	if err != nil {
		return err
	}
	defer answer.Body.Close()
	if answer.StatusCode != http.StatusCreated {
		return refusal(fmt.Sprintf("push blob %s to %s", b.Digest, repository), answer)
	}
	return nil
}

// push sends a blob. After a temporary failure, it starts again at the first byte.
func (f *foreignRegistry) push(
	ctx context.Context, repository string, b Blob, open func(int64) (io.ReadCloser, error),
) error {
	_, err := withRetries(ctx, f.Registries, func() (none struct{}, err error) {
		at, err := f.startUpload(ctx, repository, nil)
		if err != nil {
			return none, err
		}
		body, err := open(0)
		if err != nil {
			return none, err
		}
		return none, f.finishUpload(ctx, repository, at, b, body)
	})
	return err
}

// link mounts a blob of the repository from. If the registry does not mount the blob, link copies it.
func (f *foreignRegistry) link(ctx context.Context, repository string, d digest.Digest, from string) error {
	query := url.Values{"mount": {d.String()}, "from": {from}}
	_, err := withRetries(ctx, f.Registries, func() (none struct{}, err error) {
		at, err := f.startUpload(ctx, repository, query)
		if query != nil && statusOf(err) >= http.StatusBadRequest { // a mount only saves work
			query = nil
			at, err = f.startUpload(ctx, repository, nil)
		}
		if at == nil {
			return none, err
		}
		body, size, err := f.Client.Blob(ctx, f.at(from), d, 0, -1)
		if err != nil {
			return none, err
		}
		return none, f.finishUpload(ctx, repository, at, Blob{Digest: d, Size: size}, body)
	})
	return err
}

// putEach pushes a manifest once for each tag, or under its [keepTag] if there are no tags.
func (t Target) putEach(ctx context.Context, repository string, m Manifest, payload []byte, tags []string) error {
	if len(tags) == 0 {
		tags = []string{keepTag(m.Digest)}
	}
	for _, tag := range tags {
		doing := fmt.Sprintf("push %s:%s", repository, tag)
		answer, err := t.do(ctx, http.MethodPut, repository, path.Join("manifests", tag), bytes.NewReader(payload),
			int64(len(payload)), http.Header{"Content-Type": {m.MediaType}})
		if err != nil {
			return err
		}
		_ = answer.Body.Close() // it is in memory, and remains readable
		if answer.StatusCode != http.StatusCreated {
			return refusal(doing, answer)
		}
		if stored := answer.Header.Get("Docker-Content-Digest"); stored != "" && stored != m.Digest.String() {
			return &RefusedError{Doing: doing, Status: answer.StatusCode, Words: fmt.Sprintf(
				"with the digest %.150s instead of %s, so pulls by digest and signatures fail", stored, m.Digest)}
		}
	}
	return nil
}
