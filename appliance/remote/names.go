package remote

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"

	"github.com/opencontainers/go-digest"
)

// schema1 is the beginning of the media types of manifests in the format Docker schema 1, signed or not.
const schema1 = "application/vnd.docker.distribution.manifest.v1+"

// isAttachmentRequest reports whether a request is for a tag that may have referrers, or signatures of cosign. Virtual
// repositories of Artifactory answer 403 if such a tag does not exist.
func isAttachmentRequest(what string) bool {
	return strings.HasPrefix(what, "manifests/sha256-") || strings.HasPrefix(what, "manifests/sha512-")
}

// accepted returns a header that accepts all formats of manifests.
func accepted() http.Header {
	return http.Header{"Accept": {
		"application/vnd.oci.image.index.v1+json", "application/vnd.oci.image.manifest.v1+json",
		"application/vnd.docker.distribution.manifest.list.v2+json",
		"application/vnd.docker.distribution.manifest.v2+json", "*/*",
	}}
}

// Resolve returns the digest of the manifest that a tag names. Registries that count pulls do not count this request,
// unless they send the digest only together with the manifest.
func (c *Client) Resolve(ctx context.Context, r Repository, tag string) (digest.Digest, error) {
	d, err := c.Current(ctx, r, tag)
	if d != "" && errors.Is(err, ErrStale) {
		return d, nil
	}
	return d, err
}

// Current is like [Client.Resolve]. If the registry marks its response as stale, Current returns the digest together
// with [ErrStale].
func (c *Client) Current(ctx context.Context, r Repository, tag string) (digest.Digest, error) {
	request := accepted()
	request.Set(HeadPoll, "true")
	state, err := c.statTag(ctx, r, tag, request)
	return state.Digest, err
}

// HeadPoll is the header of a request that is not part of a pull. Skerry does not count that as use of the image.
const HeadPoll = "Skerry-Poll"

type comparingKey struct{}

// Comparing returns a context whose requests for manifests have the header [HeadPoll].
func Comparing(ctx context.Context) context.Context {
	return context.WithValue(ctx, comparingKey{}, true)
}

// acceptedIn is accepted, with the header for [Comparing].
func acceptedIn(ctx context.Context) http.Header {
	request := accepted()
	if ctx.Value(comparingKey{}) != nil {
		request.Set(HeadPoll, "true")
	}
	return request
}

// HeadMayDeny is the header in which Skerry sends [TagState.MayDeny].
const HeadMayDeny = "Skerry-May-Deny"

// A TagState is what a registry says about a tag.
type TagState struct {
	Digest  digest.Digest
	MayDeny bool // a gate or a block of the registry may deny platforms of the image
}

// StatTag is [Client.Current] for the pull of a client, so another Skerry counts it as use of the image.
func (c *Client) StatTag(ctx context.Context, r Repository, tag string) (TagState, error) {
	return c.statTag(ctx, r, tag, accepted())
}

func (c *Client) statTag(ctx context.Context, r Repository, tag string, request http.Header) (TagState, error) {
	var head http.Header
	err := c.askDocument(ctx, r, http.MethodHead, "manifests/"+tag, request, func(answer *http.Response) error {
		head = answer.Header
		return nil
	})
	switch {
	case needsGET(err):
	case err != nil:
		return TagState{}, err
	default:
		if d, err := digest.Parse(head.Get("Docker-Content-Digest")); err == nil {
			return TagState{Digest: d, MayDeny: head.Get(HeadMayDeny) != ""}, staleError(r, head)
		}
	}
	_, payload, err := c.manifest(ctx, r, tag)
	if err != nil {
		return TagState{}, err
	}
	d := digest.FromBytes(payload)
	c.tagOf.Add(r.Name+"@"+d.String(), tag)
	return TagState{Digest: d}, nil
}

// needsGET reports whether a failed HEAD must be repeated as a GET. Only that response has the reason, and a plain file
// server or a signed URL may allow only GET.
func needsGET(err error) bool { return Declined(err) && !Missing(err) }

// Tagged returns the manifest that a tag names. It combines [Client.Resolve] and [Client.Manifest] in one request.
func (c *Client) Tagged(ctx context.Context, r Repository, tag string) (mediaType string, payload []byte, err error) {
	return c.manifest(ctx, r, tag)
}

// readManifest reads a body of at most manifestBytesMax.
func readManifest(body io.Reader) ([]byte, error) {
	payload, err := io.ReadAll(io.LimitReader(body, manifestBytesMax+1))
	if len(payload) > manifestBytesMax {
		return nil, fmt.Errorf("the response is larger than %d bytes", manifestBytesMax)
	}
	return payload, err
}
