package peer

import (
	"context"
	"encoding/hex"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"time"
)

// verifyMax is how long a node may take to verify its metadata before it sends the first byte.
const verifyMax = 10 * time.Minute

const (
	pathSnapshot   = "/peer/v1/snapshot"
	headerPosition = "Skerry-Position" // in hex
)

// A SnapshotInfo describes a copy of the metadata.
type SnapshotInfo struct {
	Size     int64
	Position []byte // in the log
	Barrier  uint64 // an entry that was committed after the request had arrived; 0 unless the request asked for one
}

// A SnapshotFunc calls send with a verified copy of the metadata, for the node with the server ID from.
type SnapshotFunc func(ctx context.Context, from string, barrier bool, send func(SnapshotInfo, io.WriterTo)) error

// Snapshot opens a copy of the metadata of a node. The caller must verify and close it. Only the leader can send a copy
// with a barrier.
func (c *Client) Snapshot(ctx context.Context, to Node, barrier bool) (info SnapshotInfo, _ io.ReadCloser, err error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer func() {
		if err != nil {
			cancel(nil)
		}
	}()
	req, err := request(ctx, http.MethodPost, to, pathSnapshot+"?barrier="+strconv.FormatBool(barrier), nil)
	if err != nil {
		return info, nil, err
	}
	markIdempotent(req)
	late := time.AfterFunc(verifyMax, func() { cancel(ErrStalled) })
	resp, err := c.send(c.bulk, req, to)
	late.Stop()
	if err != nil {
		return info, nil, err
	}
	position, positionErr := hex.DecodeString(resp.Header.Get(headerPosition))
	index, indexErr := strconv.ParseUint(resp.Header.Get(headerIndex), 10, 64)
	if positionErr != nil || indexErr != nil || len(position) == 0 || barrier != (index > 0) {
		_ = resp.Body.Close()
		return info, nil, fmt.Errorf("%s: %w: the snapshot has no position in the log", to.Server, ErrAnswer)
	}
	info = SnapshotInfo{Size: resp.ContentLength, Position: position, Barrier: index}
	return info, &blobBody{body: resp.Body, ctx: ctx, cancel: cancel, late: late, server: to.Server}, nil
}

// snapshot responds with a copy of the metadata.
func (h *handler) snapshot(w http.ResponseWriter, r *http.Request) error {
	if h.cfg.Snapshot == nil {
		return fmt.Errorf("%w: this node has no metadata", ErrUnknownCall)
	}
	barrier, err := strconv.ParseBool(r.URL.Query().Get("barrier"))
	if err != nil {
		return fmt.Errorf("%w: barrier must be true or false", ErrRequest)
	}
	return h.cfg.Snapshot(r.Context(), identityOf(r).server, barrier, func(info SnapshotInfo, content io.WriterTo) {
		w.Header().Set("Content-Length", strconv.FormatInt(info.Size, 10))
		w.Header().Set(headerPosition, hex.EncodeToString(info.Position))
		w.Header().Set(headerIndex, strconv.FormatUint(info.Barrier, 10))
		_, _ = content.WriteTo(w) // if this fails, the other node finds the body too short
	})
}

// Refusing returns a handler for a [Server] that responds to each request with the error of s. Only members get the
// text of why.
func Refusing(s Sentinel, why func() string) http.Handler {
	codes := newSentinelTable([]Sentinel{s})
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Connection", "close")
		if identityOf(r).protocol != protocolPeer {
			codes.writeError(w, s.Err)
			return
		}
		codes.writeError(w, fmt.Errorf("%w: %s", s.Err, why()))
	})
}
