package object

import (
	"context"
	"fmt"
	"net/http"
	"time"

	"github.com/opencontainers/go-digest"
)

// signAgain is how long no address is requested after the object store has refused to sign one.
const signAgain = 10 * time.Minute

// A signingFailure has the reason why addresses are not signed, and the time of the refusal.
type signingFailure struct {
	why error
	at  time.Time
}

// TryRedirect is [Store.Redirect] for callers that can send the bytes themselves. It returns "" if no URL can be
// signed, or if [Store.ProbeRedirect] has found that signed URLs do not work.
func (s *Store) TryRedirect(r *http.Request, d digest.Digest) string {
	if !s.probed.Load() {
		s.ProbeRedirect(r.Context())
	}
	path, err := blobPath(d)
	if err != nil || s.rejected.Load() != nil {
		return ""
	}
	return s.trySign(r, path)
}

// trySign returns a signed URL for path, or "". Signing may need more rights than reading: signBlob on GCS, and on
// Azure the right to get a user delegation key.
func (s *Store) trySign(r *http.Request, path string) string {
	was := s.unsigned.Load()
	if was != nil && time.Since(was.at) < signAgain {
		return ""
	}
	to, err := s.sign(r, path)
	switch {
	case r.Context().Err() != nil:
		return ""
	case err != nil:
		s.unsigned.Store(&signingFailure{err, time.Now()})
	default:
		s.unsigned.Store(nil)
	}
	if (was == nil) != (err == nil) {
		s.logRedirects(r.Context(), err)
	}
	return to
}

// sign is signedURL with the request timeout, because Google's library signs without a context.
func (s *Store) sign(r *http.Request, path string) (string, error) {
	ctx, cancel := context.WithTimeoutCause(r.Context(), s.cfg.RequestTimeout, errStalled)
	defer cancel()
	type signResult struct {
		to  string
		err error
	}
	signed := make(chan signResult, 1)
	go func() { // ends after the limited attempts of the library
		to, err := s.signedURL(r.WithContext(ctx), path)
		signed <- signResult{to, err}
	}()
	select {
	case a := <-signed:
		return a.to, a.err
	case <-ctx.Done():
		return "", fmt.Errorf("redirect: %w", context.Cause(ctx))
	}
}

func (s *Store) logRedirects(ctx context.Context, err error) {
	if err != nil {
		s.log.WarnContext(ctx, "cannot redirect clients to the object store, all bytes pass through the registry",
			"location", s.cfg.Location(), "err", err)
		return
	}
	s.log.InfoContext(ctx, "clients are redirected to the object store again", "location", s.cfg.Location())
}

// RedirectErr returns why clients cannot be redirected to the object store, or nil if they can. It uses the last
// attempt.
func (s *Store) RedirectErr() error {
	if u := s.unsigned.Load(); u != nil {
		return u.why
	}
	if err := s.rejected.Load(); err != nil {
		return *err
	}
	return nil
}
