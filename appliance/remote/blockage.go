package remote

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"path"
	"strings"
	"time"

	"skerry.dev/skerry/appliance/oci/naming"
)

// A blockage is an outage of manifests or of blobs, while the registry still accepts logins. The usual cause is a
// firewall that does not know the host to which the registry redirects. The zero value is none.
type blockage struct {
	Outage
	request    request // the last one that failed
	login      Login
	redirected bool
}

var (
	errIntercepted = errors.New("the response is not from a registry")
	errPortal      = errors.New("the response is not a manifest; a captive portal or a proxy may require a login")
)

// isWebPage reports whether a response is HTML without the headers of a registry.
func isWebPage(h http.Header) bool {
	return strings.HasPrefix(h.Get("Content-Type"), "text/html") &&
		h.Get("Docker-Distribution-Api-Version") == "" && h.Get("Docker-Content-Digest") == ""
}

// resemblesManifest reports whether payload is a JSON object with a field that is typical of manifests. It may still be
// invalid. Other JSON, such as the status of a captive portal, is not from a registry.
func resemblesManifest(payload []byte) bool {
	var doc struct{ SchemaVersion, MediaType, Layers, Manifests json.RawMessage }
	if json.Unmarshal(payload, &doc) != nil {
		return false
	}
	return doc.SchemaVersion != nil || doc.MediaType != nil || doc.Layers != nil || doc.Manifests != nil
}

// isIntercepted reports whether something other than a registry has rejected r. A web page with 400 or 404 does not
// count, because some registries send one for a mistyped name.
func isIntercepted(r *http.Request, response *http.Response) bool {
	status := response.StatusCode
	if r.URL.Path == "/v2/" && r.Header.Get("Authorization") == "" {
		return status > http.StatusUnauthorized && !temporaryStatus(status)
	}
	return status == http.StatusProxyAuthRequired ||
		(status == http.StatusForbidden || status == http.StatusUnavailableForLegalReasons) && isWebPage(response.Header)
}

// markIntercepted records that the response was not from a registry, unless it has a reason in the format of one.
func (e *Error) markIntercepted() {
	if e.Err == nil {
		e.intercepted, e.Err = true, errIntercepted
	}
}

// isDownload reports whether q asks for the bytes of a blob.
func (q request) isDownload() bool {
	return q.method == http.MethodGet && strings.HasPrefix(q.what, "blobs/") && !strings.Contains(q.what, deltaQuery)
}

// isEssential reports whether a pull fails if q does.
func (q request) isEssential() bool {
	return q.isDownload() || strings.HasPrefix(q.what, "manifests/") && !isAttachmentRequest(q.what)
}

// isBlockage reports whether e shows a [blockage]. A host that serves manifests also rejects mistyped names.
func isBlockage(q request, e *Error) bool {
	switch {
	case e.By == "":
		return e.intercepted && !e.general
	case q.isDownload():
		return e.Status != http.StatusNotFound && e.Status != http.StatusRequestedRangeNotSatisfiable
	}
	return e.intercepted || e.Status == 0 || e.Status >= http.StatusInternalServerError
}

// recordTransfer begins or ends a blockage. Either response or e is nil.
func (s *hostStatuses) recordTransfer(q request, login Login, response *http.Response, e *Error) {
	if !q.isEssential() {
		return
	}
	by := ""
	if e == nil && response.Request != nil {
		by = redirected(response.Request)
	}
	if e == nil && isWebPage(response.Header) {
		e = &Error{From: q.of.Name, By: by, Status: response.StatusCode, Err: errIntercepted, intercepted: true}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	host := naming.Host(q.at.RegistryStr())
	c, _ := s.hosts.Get(host)
	if e == nil && !q.isDownload() {
		c.served, c.servedBy = q, by
	}
	switch last := c.blockage; {
	case e != nil && isBlockage(q, e):
		cause := *e
		cause.RetryAfter = 0
		c.blockage = blockage{Outage{Since: cmp.Or(last.Since, time.Now()), Error: cause.Error()}, q, login, e.By != ""}
	case e == nil && path.Dir(q.what) == path.Dir(last.request.what) && (by != "" || !last.redirected),
		(e == nil || Rejected(e)) && q.what == last.request.what && q.of.Name == last.request.of.Name && login == last.login:
		c.blockage = blockage{}
	}
	s.hosts.Add(host, c)
}

// repeat repeats a request that has failed, but does not read the content. If the registry rejects the login,
// the blockage ends, so that login is not sent again.
func (c *Client) repeat(ctx context.Context, q request, login Login) {
	if _, err := c.find(q.of); err != nil {
		return // the registry must not be asked now
	}
	if q.isDownload() {
		q.head = http.Header{"Range": {"bytes=0-0"}}
	}
	ctx, cancel := limited(ctx)
	defer cancel()
	response, e := c.askAs(ctx, q, login)
	if e == nil {
		defer response.Body.Close()
	}
	c.recordResult(ctx, q, login, response, e)
}
