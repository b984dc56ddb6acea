package remote

import (
	"context"
	"encoding/json"
	"net/http"
	"strings"

	"github.com/google/go-containerregistry/pkg/v1/remote/transport"
)

// CatalogName is the last element of the name that [Client.Catalog] takes. No repository can have it.
const CatalogName = "_catalog"

// Catalog returns the sorted paths of all repositories that a registry shows to this client. The name of r ends with
// [CatalogName], as in harbor.example/team/_catalog. The path before it only selects the credentials.
// A list that may lack some comes with an error that is [Partial].
//
// The registry chooses the page size, because Distribution rejects one above its configured limit.
func (c *Client) Catalog(ctx context.Context, r Repository) ([]string, error) {
	l := lister{client: c, from: r, path: CatalogName, decode: decodeCatalog}
	return l.all(ctx, "")
}

// decodeCatalog returns the repositories of a page.
func decodeCatalog(text []byte, _ int) (names []string, err error) {
	var page struct {
		Repositories json.RawMessage `json:"repositories"`
	}
	if err := json.Unmarshal(text, &page); err != nil {
		return nil, err
	}
	if page.Repositories == nil {
		return nil, errNoList
	}
	err = json.Unmarshal(page.Repositories, &names)
	return names, err
}

// isCatalog reports whether q is for a page of the catalog.
func (q request) isCatalog() bool { return strings.HasPrefix(q.what, CatalogName) }

// url returns the target of q. The session chooses the real scheme.
func (q request) url() string {
	root := "https://" + q.at.RegistryStr() + "/v2/"
	if q.isCatalog() || q.isPing() {
		return root + q.what
	}
	return root + q.at.RepositoryStr() + "/" + q.what
}

// scopes returns the permissions that a token for q needs.
func (q request) scopes() []string {
	switch {
	case q.isPing():
		return nil
	case q.isCatalog():
		return []string{q.at.Registry.Scope(transport.CatalogScope)}
	}
	return []string{q.at.Scope(transport.PullScope)}
}

// catalogAuthTransport repeats a request for the catalog with the password, if the registry rejects the token and asks
// for that. Harbor does so, although it uses tokens for everything else.
type catalogAuthTransport struct{ guard *guardTransport }

// RoundTrip implements [http.RoundTripper].
func (t catalogAuthTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	response, err := t.guard.RoundTrip(r)
	if err != nil || r.URL.Path != "/v2/"+CatalogName || r.Response != nil {
		return response, err
	}
	challenge := strings.ToLower(response.Header.Get("WWW-Authenticate"))
	if !strings.HasPrefix(challenge, "basic") || containsLogin(r) || t.guard.login == (Login{}) {
		return response, nil
	}
	_ = response.Body.Close()
	r = r.Clone(r.Context())
	t.guard.login.SetAuthHeader(r)
	return t.guard.RoundTrip(r)
}
