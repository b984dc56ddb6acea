package registry

import (
	"context"
	"errors"
	"net/http"
	"strconv"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/blobstore"
)

// These headers make an upload resumable. The upload of a large blob can be resumed even if the client no longer knows
// its URL, or if the registry was restarted. For that, the client gives the digest when it starts the upload, and the
// size in Upload-Length. The answer has the number of received bytes in Upload-Offset. These names come from
// draft-ietf-httpbis-resumable-upload. Everything else follows the distribution specification.
const headLength, headOffset = "Upload-Length", "Upload-Offset"

// stagedWait is how long the start of an upload waits while another request holds the upload. A client that was killed
// often comes back before the registry has noticed, or while the old request still waits for the disk.
const stagedWait = time.Minute

// stagedLength returns the size of a blob that a request announces without sending any bytes. It returns 0 for other
// requests.
func stagedLength(r *http.Request) int64 {
	size, err := strconv.ParseInt(r.Header.Get(headLength), 10, 64)
	if _, file := r.Context().Value(fileKey{}).(string); err != nil || r.ContentLength != 0 && !file {
		return 0
	}
	return size
}

// stageUpload answers how many bytes of a blob have arrived, and where to send the rest.
func (h *frontHandler) stageUpload(
	w http.ResponseWriter, r *http.Request, repo repository, d digest.Digest, size int64,
) error {
	if done, err := h.adoptFile(w, r, repo, d); done || err != nil {
		return err
	}
	u, waited, err := repo.stage(r.Context(), d, size)
	if err != nil {
		return err
	}
	if waited && u.Size() == 0 { // the other request may have completed the blob
		if done, err := h.mount(w, r, repo, mountRequest{digest: d, from: repo.name}); done || err != nil {
			return errors.Join(err, u.Cancel())
		}
	}
	h.announceUpload(u, d, size)     // the requests with the bytes do not name the digest
	defer func() { _ = u.Close() }() // the upload stays
	h.uploadHeaders(w.Header(), repo.name, u.ID(), u.Size())
	w.Header()[headOffset] = []string{strconv.FormatInt(u.Size(), 10)}
	w.Header()["Content-Length"] = valueZero
	w.WriteHeader(http.StatusAccepted)
	return nil
}

// stage takes hold of the actor's earlier upload of d, or starts one. waited reports whether another request held the
// upload.
func (r repository) stage(
	ctx context.Context, d digest.Digest, size int64,
) (u *blobstore.Upload, waited bool, err error) {
	deadline := time.Now().Add(stagedWait)
	for pause := time.Millisecond; ; pause = min(2*pause, busyWait/4) {
		u, err = r.blobs.Stage(r.uploadScope(), d, size)
		if !errors.Is(err, blobstore.ErrBusy) {
			return u, waited, err
		}
		waited = true
		if time.Now().After(deadline) {
			u, err = r.blobs.Create(r.uploadScope(), d.Algorithm(), size)
			return u, waited, err
		}
		select {
		case <-ctx.Done():
			return nil, waited, ctx.Err()
		case <-time.After(pause):
		}
	}
}
