package remote

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/opencontainers/go-digest"
)

// These are the headers of deltas, which only Skerry sends (ADR 91).
const (
	HeadDeltas   = "Skerry-Deltas"    // in the answer to /v2/: the format of the registry's deltas
	HeadDeltaOld = "Skerry-Delta-Old" // in an answer with a delta: the layer that it refers to
)

// A DeltaRequest asks for a layer as a difference from an old layer.
type DeltaRequest struct {
	Format string
	Layer  digest.Digest
	Old    []digest.Digest // the layers that the caller has, the best first
	Offset int64           // in the answer
	Digest digest.Digest   // of the delta whose first bytes the caller has; "" if it is unknown
}

// A DeltaAnswer has a delta, or the whole layer, or nothing yet.
type DeltaAnswer struct {
	Body       io.ReadCloser // from the offset on; nil while the delta is being made
	RetryAfter time.Duration // if Body is nil
	Size       int64         // of the whole delta or layer; -1 if it is unknown
	Old        digest.Digest // the old layer, as the registry says, so not validated; "" if Body is the whole layer
	Digest     digest.Digest // of the delta; "" if it is unknown
}

// MayHaveDeltas returns false if the registry of a repository is known to have no deltas in that format. It sends
// no request.
func (c *Client) MayHaveDeltas(repository, format string) bool {
	at, err := parse(repository)
	if err != nil {
		return false
	}
	has, known := c.formats.Get(at.RegistryStr())
	return !known || has == format
}

// Delta is like [Client.Blob], but the answer may be a delta. Only a registry that announces the format of q learns the
// old layers. wanted is the size of the layer.
func (c *Client) Delta(ctx context.Context, r Repository, q DeltaRequest, wanted int64) (a DeltaAnswer, err error) {
	format, err := c.deltaFormat(ctx, r, q.Layer)
	if err != nil {
		return a, err
	}
	if format != q.Format {
		a.Body, a.Size, err = c.Blob(ctx, r, q.Layer, q.Offset, wanted)
		return a, err
	}
	head, from := http.Header{}, q.Offset
	if q.Digest != "" {
		head.Set("If-Range", `"`+q.Digest.String()+`"`)
	} else {
		from = max(0, from-1) // the caller may have the whole delta, and an empty range is an error
	}
	if from > 0 {
		head.Set("Range", fmt.Sprintf("bytes=%d-", from))
	}
	olds := make([]string, len(q.Old))
	for i, d := range q.Old {
		olds[i] = d.String()
	}
	what := fmt.Sprintf("blobs/%s%s%s&old=%s", q.Layer, deltaQuery, q.Format, strings.Join(olds, ","))
	answer, err := c.ask(ctx, r, http.MethodGet, what, head)
	if err != nil {
		return a, err
	}
	if answer.StatusCode == http.StatusAccepted {
		return DeltaAnswer{RetryAfter: retryAfter(answer.Header)}, answer.Body.Close()
	}
	if a.Old = digest.Digest(answer.Header.Get(HeadDeltaOld)); a.Old != "" {
		if d := digest.Digest(strings.Trim(answer.Header.Get("Etag"), `W/"`)); d.Validate() == nil {
			a.Digest = d
		}
		wanted = -1
	}
	if a.Body, a.Size, err = c.blobOf(ctx, answer, from, wanted); err == nil {
		if _, err = io.CopyN(io.Discard, a.Body, q.Offset-from); err != nil {
			err = errors.Join(err, a.Body.Close())
		}
	}
	if err != nil {
		return DeltaAnswer{}, &Error{From: r.Name, Err: err}
	}
	return a, nil
}

// deltaQuery begins the query of a request for a delta.
const deltaQuery = "?deltas="

// deltaFormat returns the format that a registry has announced at the last login. If there was none, it logs in.
func (c *Client) deltaFormat(ctx context.Context, r Repository, layer digest.Digest) (string, error) {
	at, err := c.find(r)
	if err != nil {
		return "", err
	}
	if !c.formats.Contains(at.RegistryStr()) {
		_, err = c.Has(ctx, r, layer, 0)
	}
	format, _ := c.formats.Get(at.RegistryStr())
	return format, err
}
