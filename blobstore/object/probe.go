package object

import (
	"cmp"
	"context"
	"encoding/json"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
)

// probeBytesMax limits the response to a probe.
const probeBytesMax = 64 << 10

// ProbeRedirect downloads a small object from a signed URL, as a redirected client does. If that fails although the
// store serves the same object to the registry, [Store.TryRedirect] returns no URLs until a probe succeeds.
// [Store.RedirectErr] then returns the cause.
func (s *Store) ProbeRedirect(ctx context.Context) {
	defer func() {
		if ctx.Err() == nil {
			s.probed.Store(true)
		}
	}()
	to := s.trySign((&http.Request{Method: http.MethodGet}).WithContext(ctx), ownerFile)
	if to == "" {
		return
	}
	err := s.download(ctx, to)
	if err != nil {
		if _, err := s.readOwner(ctx); err != nil {
			return // the failure says nothing about signed URLs; Reach reports an outage
		}
		err = s.download(ctx, to) // one lost request must not move all traffic to the registry
	}
	if ctx.Err() != nil {
		return
	}
	var rejected *error
	if err != nil {
		err = fmt.Errorf("a download from a signed URL fails: %s; check storage-endpoint, the bucket policy, proxies "+
			"and the clock, or set storage-disable-redirect", s.cfg.sanitize(err.Error()))
		rejected = &err
	}
	if was := s.rejected.Swap(rejected); (was == nil) != (err == nil) {
		s.logRedirects(ctx, err)
	}
}

// download checks that a URL serves ownerFile. It uses no SDK, because an SDK rewrites the Host header and adds
// credentials.
func (s *Store) download(ctx context.Context, url string) error {
	ctx, cancel := context.WithTimeoutCause(ctx, s.cfg.RequestTimeout, errStalled)
	defer cancel()
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return err
	}
	r.Close = true // a client has no open connection either
	client := http.Client{Transport: s.backend.Transport}
	response, err := client.Do(r)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(io.LimitReader(response.Body, probeBytesMax))
	if err != nil {
		return err
	}
	if response.StatusCode != http.StatusOK {
		return rejection(response.StatusCode, body)
	}
	var found ownership
	if json.Unmarshal(body, &found) != nil || found.Owner == "" {
		return errors.New("the response is not the requested object")
	}
	return nil
}

// rejection returns the reason in an error response. S3, GCS and Azure use the same XML elements.
func rejection(status int, body []byte) error {
	var reason struct{ Code, Message string }
	_ = xml.Unmarshal(body, &reason) // the page of a proxy has no reason
	text := fmt.Sprintf("%s (%d)", cmp.Or(reason.Code, http.StatusText(status)), status)
	if line, _, _ := strings.Cut(reason.Message, "\n"); line != "" { // Azure adds the ID of the request
		text += ": " + strings.TrimSuffix(line, ".")
	}
	return errors.New(text)
}
