package api

import (
	"context"
	"net/http"
	"net/url"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/meta"
)

// StreamTags is the result of comparing the tags of all image streams with the registry.
type StreamTags struct {
	// Behind is the number of tags that do not have the image that their stream names. First lists the first of them.
	Behind int             `json:"behind"`
	First  []StreamFinding `json:"first"`
	// UnlistedCount is the number of tags that can be pulled, although their streams lack them and no change waits.
	// Unlisted has the first of them, as REPOSITORY:TAG.
	UnlistedCount int      `json:"unlistedCount,omitempty"`
	Unlisted      []string `json:"unlisted,omitempty"`
	// Error is why not all streams were compared. Then more tags may be behind.
	Error string `json:"error,omitempty"`
}

// A StreamCheck is the result of checking that all references of image streams can be pulled.
type StreamCheck struct {
	Streams    int             `json:"streams"`    // the number of checked image streams
	References int             `json:"references"` // the number of checked tags and items of their histories
	Findings   []StreamFinding `json:"findings"`   // the references that may not be pullable
}

// A StreamFinding is a reference of an image stream that is not known to be pullable.
type StreamFinding struct {
	Repository meta.RepoName `json:"repository"`        // the image stream, as NAMESPACE/NAME
	Tag        meta.Tag      `json:"tag,omitempty"`     // empty if the stream could not be read
	Digest     digest.Digest `json:"digest,omitempty"`  // the image that the stream names
	History    bool          `json:"history,omitempty"` // the tag names a newer image
	State      string        `json:"state"`             // Missing, Locked, Outdated or Unknown
	Problem    string        `json:"problem"`           // the reason for State, for people
	// Preexisting is set during a migration, if OpenShift's integrated registry serves no more of the image than Skerry.
	Preexisting bool `json:"preexisting,omitempty"`
}

// CheckStream is [StreamsOperator.CheckStream].
func (c *Client) CheckStream(ctx context.Context, repo meta.RepoName) (StreamCheck, error) {
	path := streamsPath + "/check?" + url.Values{"repository": {string(repo)}}.Encode()
	return fetch[StreamCheck](ctx, c, http.MethodGet, path, nil)
}
