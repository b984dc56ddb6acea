package bundle

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
)

// pieceBytes is how much of a blob the registry reads for one request. Progress is reported between requests, and a
// pause of more than a second would look like a hang.
const pieceBytes = 128 << 20

// take asks the registry to read a blob from files on its own disk. It returns false if the registry cannot read the
// files. If the files do not match the digest, it returns an error for which [wrongBytes] is true.
func (t Target) take(
	ctx context.Context, repository string, b Blob, from []Section, count *blobProgress,
) (bool, error) {
	if len(from) == 0 {
		return false, nil
	}
	head, err := filesHeader(from)
	if err != nil {
		return false, err
	}
	if b.Size <= pieceBytes {
		query := url.Values{"digest": {b.Digest.String()}}
		answer, err := t.do(ctx, http.MethodPost, repository, "blobs/uploads/?"+query.Encode(), nil, 0, head)
		if err != nil {
			return false, err
		}
		defer answer.Body.Close()
		if answer.StatusCode != http.StatusCreated {
			return taken(refusal(fmt.Sprintf("have the registry read blob %s", b.Digest), answer))
		}
		return true, nil
	}
	if len(from) > 1 || from[0].Offset > 0 {
		head = nil // the registry can adopt only a whole file without copying it
	}
	u, err := t.begin(ctx, repository, b, head)
	if u == nil {
		return taken(err)
	}
	count.restart(u.has)
	if err = u.addFromFiles(ctx, from, count); err == nil {
		err = u.commit(ctx, b)
	}
	if statusOf(err) == http.StatusNotFound { // an election has interrupted the first commit, which ended the upload
		return false, nil
	}
	return taken(err)
}

// addFromFiles asks the registry to read the missing rest of the blob from files, in pieces of pieceBytes.
func (u *upload) addFromFiles(ctx context.Context, from []Section, count *blobProgress) error {
	for _, from = cut(from, u.has); len(from) > 0; {
		var piece []Section
		piece, from = cut(from, pieceBytes)
		head, err := filesHeader(piece)
		if err != nil {
			return err
		}
		size := min(pieceBytes, u.size-u.has)
		if err := u.add(ctx, head, nil, size); err != nil {
			return err
		}
		count.add(size)
	}
	return nil
}

// taken reports whether the registry has read the files, given the error of the request. If the registry cannot see the
// files or the header is too large, taken returns false and no error. The caller must then send the bytes.
func taken(err error) (bool, error) {
	if refused, ok := errors.AsType[*RefusedError](err); ok {
		switch refused.Status {
		case http.StatusUnprocessableEntity, http.StatusRequestHeaderFieldsTooLarge:
			return false, nil
		}
	}
	return err == nil, err
}

// cut returns the first size bytes of sections, and the rest.
func cut(all []Section, size int64) (first, rest []Section) {
	for i, s := range all {
		if s.Size > size {
			if size > 0 {
				first = append(first, Section{s.Path, s.Offset, size})
			}
			return first, append([]Section{{s.Path, s.Offset + size, s.Size - size}}, all[i+1:]...)
		}
		first, size = append(first, s), size-s.Size
	}
	return first, nil
}
