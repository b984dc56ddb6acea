package api

import (
	"context"
	"net/http"
	"net/url"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/meta"
)

// StreamImages are the images that an image stream lists, in its tags and in their histories.
type StreamImages struct {
	Repository meta.RepoName `json:"repository"` // the image stream, as NAMESPACE/NAME
	// Locked is set if the repository belongs to an earlier project of the same name.
	Locked bool `json:"locked,omitempty"`
	// Pushed are the images for which the stream names no other registry. Imported are the others.
	Pushed   []digest.Digest `json:"pushed,omitempty"`
	Imported []digest.Digest `json:"imported,omitempty"`
	// Stored has the images and platforms that the repository is known to have completely. It is set only in
	// [StoredImages].
	Stored []digest.Digest `json:"stored,omitempty"`
}

// StreamImages is [StreamsOperator.StreamImages].
func (c *Client) StreamImages(ctx context.Context, namespace string) ([]StreamImages, error) {
	path := streamsPath + "/images?" + url.Values{"namespace": {namespace}}.Encode()
	return fetch[[]StreamImages](ctx, c, http.MethodGet, path, nil)
}
