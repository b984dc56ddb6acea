package object

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"unicode"

	"github.com/distribution/distribution/v3/registry/storage/driver"

	"skerry.dev/skerry/appliance/lazy"
	"skerry.dev/skerry/blobstore"
)

// errStalled is the cause of a request that was aborted because it made no progress.
var errStalled = errors.New("the object store does not respond")

// explain converts an error of the driver to one of [blobstore]. asked is the context of the caller. If it has ended,
// explain returns its cause, because then the store is not to blame.
func (s *Store) explain(asked context.Context, err error) error {
	var missing driver.PathNotFoundError
	switch {
	case err == nil:
		return nil
	case errors.As(err, &missing):
		return blobstore.ErrNotFound
	case asked.Err() != nil:
		return context.Cause(asked)
	}
	code, text := s.backend.Status(unwrapDriverError(err))
	kind := blobstore.ErrUnavailable
	switch {
	case code == 0: // the text is about the network of the registry, and not for clients
		if errors.Is(unwrapDriverError(err), context.Canceled) { // by a timeout of this package, because asked has not ended
			text = errStalled.Error()
		}
		e := s.errorWithReason(kind, "no response")
		e.Detail = s.cfg.sanitize(text)
		return e
	case code == http.StatusRequestTimeout, code == http.StatusTooManyRequests:
	case code == http.StatusInsufficientStorage:
		kind = blobstore.ErrFull
	case code >= 300 && code < 500:
		kind = blobstore.ErrRefused
	}
	return s.errorWithReason(kind, text)
}

// errorWithReason returns an error of a kind with a reason for clients.
func (s *Store) errorWithReason(kind error, reason string) *blobstore.ReasonError {
	store := string(s.cfg.Kind) + " " + s.cfg.Bucket
	return &blobstore.ReasonError{Kind: kind, Store: store, Reason: s.cfg.sanitize(reason)}
}

const (
	// reasonMax is the largest number of characters in a reason. AWS needs some 400 to say which permission is missing.
	reasonMax = 600
	// secretMin is the length from which a secret is looked for. A shorter one would be found in ordinary words.
	secretMin = 8
)

// query finds the query of a URL, which may have a signature or the ID of an upload.
var query = lazy.Regexp(`(://[^\s"?]*)\?[^\s"]*`)

// sanitize returns a text of the object store or its library as one line of limited length, without secrets.
func (c Config) sanitize(text string) string {
	for _, secret := range []string{c.Key, c.Identity.Secret} {
		if len(secret) >= secretMin {
			text = strings.ReplaceAll(text, secret, "(hidden)")
		}
	}
	text = query().ReplaceAllString(text, "$1")
	words := strings.FieldsFunc(text, func(r rune) bool { return r == ' ' || !unicode.IsPrint(r) })
	return fmt.Sprintf("%.*s", reasonMax, strings.Join(words, " "))
}

// unwrapDriverError removes the type with which distribution's drivers wrap their errors, because it hides the inner
// error from [errors.As].
func unwrapDriverError(err error) error {
	var wrapped driver.Error
	if errors.As(err, &wrapped) && wrapped.Detail != nil {
		return wrapped.Detail
	}
	return err
}
