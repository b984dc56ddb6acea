package bundle

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"strconv"

	"skerry.dev/skerry/appliance/remote"
)

// resumeMin is the size in bytes from which a blob is sent in a resumable upload. For a smaller blob, the extra
// requests cost more than starting again.
const resumeMin = 16 << 20

// The headers of resumable uploads (draft-ietf-httpbis-resumable-upload).
const headLength, headOffset = "Upload-Length", "Upload-Offset"

// An upload sends a blob in several requests. The registry keeps the received bytes under the blob's digest, even if
// the connection breaks or either process restarts. A later upload of the same blob resumes there. Only one goroutine
// may use an upload.
type upload struct {
	to       Target
	location string
	size     int64 // of the blob, in bytes
	has      int64 // the number of bytes that the registry has received
}

// upload is [Target.push] for a Skerry. After a failure of the line, it continues with what the registry has kept. Then
// a small blob also gets a resumable upload, because the line may never be up for long enough.
func (t Target) upload(
	ctx context.Context, repository string, b Blob, open func(at int64) (io.ReadCloser, error),
) error {
	if b.Size < resumeMin {
		if err := t.pushWhole(ctx, repository, b, open); !remote.Temporary(err) && !ofElection(err) {
			return err
		}
	}

	restart, err := t.resumeUpload(ctx, repository, b, open)
	if restart {
		_, err = t.resumeUpload(ctx, repository, b, open)
	}
	return err
}

// resumeUpload sends what the registry lacks of a blob. restart is true if a new upload may succeed after err.
func (t Target) resumeUpload(
	ctx context.Context, repository string, b Blob, open func(at int64) (io.ReadCloser, error),
) (restart bool, err error) {
	u, err := t.begin(ctx, repository, b, nil)
	if u == nil {
		return false, err
	}

	most := u.has // that the registry has had
	retry := remote.Retry{Command: true, Waits: t.Waits}
	err = retry.Transfer(ctx, func() (gained int64, err error) {
		resumed := u.has > 0
		failed := u.finish(ctx, b, open)
		if !remote.Temporary(failed) {
			dropped := resumed && wrongBytes(failed)             // the kept beginning was damaged
			committed := statusOf(failed) == http.StatusNotFound // the response to the first commit was lost
			restart = dropped || committed
			return 0, failed
		}

		if u, err = t.begin(ctx, repository, b, nil); err != nil {
			return 0, remote.Lasting{Err: err}
		}
		if u == nil { // the blob has arrived
			return 0, nil
		}
		gained, most = max(u.has-most, 0), max(u.has, most)
		return gained, failed
	})
	return restart, err
}

// finish sends the rest of the blob, and commits it.
func (u *upload) finish(ctx context.Context, b Blob, open func(at int64) (io.ReadCloser, error)) error {
	body, err := open(u.has)
	if err != nil {
		return err
	}
	if u.has < b.Size {
		err = u.add(ctx, nil, body, b.Size-u.has)
	}
	if err = errors.Join(err, closeSent(body)); err != nil {
		return err
	}
	return u.commit(ctx, b)
}

// begin starts or resumes an upload. It returns nil and no error if no upload is needed: the registry has mounted the
// blob from another repository, or has adopted the file that head names.
func (t Target) begin(ctx context.Context, repository string, b Blob, head http.Header) (*upload, error) {
	query := url.Values{"digest": {b.Digest.String()}, "mount": {b.Digest.String()}}
	all := http.Header{headLength: {strconv.FormatInt(b.Size, 10)}}
	maps.Copy(all, head)
	answer, err := t.do(ctx, http.MethodPost, repository, "blobs/uploads/?"+query.Encode(), nil, 0, all)
	if err != nil {
		return nil, err
	}
	defer answer.Body.Close()
	switch answer.StatusCode {
	case http.StatusCreated:
		return nil, nil
	case http.StatusAccepted:
		has, _ := strconv.ParseInt(answer.Header.Get(headOffset), 10, 64) // 0 if the registry cannot resume uploads
		return &upload{to: t, location: answer.Header.Get("Location"), size: b.Size, has: has}, nil
	}
	return nil, refusal(fmt.Sprintf("push blob %s to %s", b.Digest, repository), answer)
}

// add appends size bytes to the upload, from body or from the files that head names.
func (u *upload) add(ctx context.Context, head http.Header, body io.Reader, size int64) error {
	r, err := u.request(ctx, http.MethodPatch, nil, body)
	if err != nil {
		return err
	}
	if body != nil {
		r.ContentLength = size
		r.Header.Set("Expect", "100-continue") // lets the registry refuse before the bytes are sent
	}
	maps.Copy(r.Header, head)
	r.Header.Set("Content-Range", fmt.Sprintf("%d-%d", u.has, u.has+size-1))
	answer, err := u.to.ask(r)
	if err != nil {
		return err
	}
	defer answer.Body.Close()
	if answer.StatusCode != http.StatusAccepted {
		return refusal("push to "+u.location, answer)
	}
	u.location = answer.Header.Get("Location")
	u.has = u.has + size
	return nil
}

// commit completes the upload. If the received bytes do not match the digest, the registry drops them.
func (u *upload) commit(ctx context.Context, b Blob) error {
	r, err := u.request(ctx, http.MethodPut, url.Values{"digest": {b.Digest.String()}}, nil)
	if err != nil {
		return err
	}
	answer, err := u.to.ask(r)
	if err != nil {
		return err
	}
	defer answer.Body.Close()
	if answer.StatusCode != http.StatusCreated {
		return refusal(fmt.Sprintf("push blob %s to %s", b.Digest, u.location), answer)
	}
	return nil
}

// request returns a request for the current location of the upload.
func (u *upload) request(ctx context.Context, method string, query url.Values, body io.Reader) (*http.Request, error) {
	at, err := url.Parse(u.location)
	if err != nil {
		return nil, err
	}
	more := at.Query()
	maps.Copy(more, query)
	at.RawQuery = more.Encode()
	return http.NewRequestWithContext(ctx, method, u.to.Base+at.RequestURI(), body)
}

// cancel asks the registry to delete the upload.
func (u *upload) cancel(ctx context.Context) error {
	r, err := u.request(ctx, http.MethodDelete, nil, nil)
	if err != nil {
		return err
	}
	answer, err := u.to.ask(r)
	if err != nil {
		return err
	}
	return answer.Body.Close()
}

// wrongBytes reports whether the registry has refused a blob because its bytes do not match its digest.
func wrongBytes(err error) bool {
	var refused *RefusedError
	return errors.As(err, &refused) && refused.Status == http.StatusBadRequest
}

// skip skips the first n bytes of r.
func skip(r io.Reader, n int64) error {
	if s, is := r.(io.Seeker); is {
		_, err := s.Seek(n, io.SeekStart)
		return err
	}
	_, err := io.CopyN(io.Discard, r, n)
	return err
}
