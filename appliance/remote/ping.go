package remote

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"skerry.dev/skerry/appliance/outbound"
	"skerry.dev/skerry/tls/certfile"
)

// These errors of [Client.Ping] have a remedy in the settings for the registry.
var (
	ErrUnknownCA = errors.New("the certificate is signed by an unknown CA")
	ErrNoTLS     = errors.New("the registry uses plain HTTP")
	ErrLogin     = errors.New("the registry rejects the credentials")
)

// Ping tests the connection to the registry whose host is r.Name, and the first login for that entire registry, as
// docker login does. Without a login, a request to log in is a success, because public registries send one, too.
func (c *Client) Ping(ctx context.Context, r Repository) error {
	root := r
	root.Name += "/" + CatalogName
	at, err := c.find(root)
	if err != nil {
		return asError(r.Name, err)
	}
	var login Login
	if all := r.Logins.Of(r.Name, ""); len(all) > 0 {
		login = all[0]
	}
	response, e := c.askAs(ctx, request{at: at, of: r, method: http.MethodGet, head: http.Header{}}, login)
	if e == nil {
		defer response.Body.Close()
		page := strings.HasPrefix(response.Header.Get("Content-Type"), "text/html")
		if page && response.Header.Get("Docker-Distribution-Api-Version") == "" {
			return &Error{From: r.Name, Err: errors.New("it sent a web page")}
		}
		return nil
	}
	_, isRegistry := c.formats.Get(at.RegistryStr()) // set by a valid response to /v2/
	denied := e.Status == http.StatusUnauthorized || e.Status == http.StatusForbidden
	e.RetryAfter = 0
	switch {
	case isRegistry && login == (Login{}) && (denied || e.Status == http.StatusBadRequest):
		return nil
	case isRegistry && denied && !errors.As(e, new(*withheldError)):
		return fmt.Errorf("%w: %w", ErrLogin, e)
	case errors.As(e, new(*outbound.ProxyError)): // no setting for the registry helps
		return e
	case certfile.UnknownAuthority(e):
		return fmt.Errorf("%s: %w", r.Name, ErrUnknownCA)
	case strings.Contains(e.Error(), "does not look like a TLS handshake"):
		return fmt.Errorf("%s: %w", r.Name, ErrNoTLS)
	}
	return e
}

// isPing reports whether q is for the root of the API.
func (q request) isPing() bool { return q.what == "" }
