package remote_test

import (
	"net/http"
	"slices"
	"testing"

	"github.com/distribution/distribution/v3/registry/handlers"

	"skerry.dev/skerry/appliance/remote"
)

const (
	firstRepositories = `{"repositories":["team/b","other/c"]}`
	lastRepositories  = `{"repositories":["team/a"]}`
)

// harborCatalog follows src/server/registry/catalog.go and middleware/v2auth of Harbor. The catalog takes no token, and
// has one page unless the client asks for several.
func harborCatalog(r *http.Request) answer {
	if r.URL.Path != "/v2/_catalog" {
		return nil
	}
	if _, given, _ := r.BasicAuth(); given != password {
		return says(http.StatusUnauthorized, "", "WWW-Authenticate", `Basic realm="harbor"`)
	}
	return says(http.StatusOK, `{"repositories":["other/c","team/a","team/b"]}`)
}

// quayCatalog follows endpoints/v2/catalog.py of Quay. The list is not sorted, its cursor is opaque, and an anonymous
// client gets an empty list instead of an error.
func quayCatalog(r *http.Request) answer {
	_, given, known := r.BasicAuth()
	switch {
	case r.URL.Path == "/token" && given == password:
		return says(http.StatusOK, `{"token":"robot"}`)
	case r.URL.Path == "/token" && known:
		return says(http.StatusUnauthorized, "")
	case r.URL.Path != "/v2/_catalog":
		return nil
	case r.Header.Get("Authorization") != "Bearer robot":
		return says(http.StatusOK, `{"repositories":[]}`)
	case r.FormValue("next_page") == "gAA==":
		return says(http.StatusOK, lastRepositories)
	}
	return says(http.StatusOK, firstRepositories, "Link", `</v2/_catalog?n=100&next_page=gAA%3D%3D>; rel="next"`)
}

func TestCatalogsOfHarborAndQuay(t *testing.T) {
	for name, f := range map[string]*fake{"Harbor": {first: harborCatalog}, "Quay": {first: quayCatalog}} {
		withFake(t, name, f, func(t *testing.T, c *remote.Client, r remote.Repository) {
			r.Name = "r.test/team/" + remote.CatalogName
			r.Logins = login(t, "r.test/team", "robot", password)
			all, err := c.Catalog(t.Context(), r)
			if !slices.Equal(all, []string{"other/c", "team/a", "team/b"}) {
				t.Errorf("got %q (%v)", all, err)
			}
			r.Logins = login(t, "r.test", "robot", "wrong")
			if all, err := c.Catalog(t.Context(), r); !remote.Rejected(err) {
				t.Errorf("with a wrong password: got %q (%v)", all, err)
			}
		})
	}
}

func TestCatalogOfDistribution(t *testing.T) {
	u := newUpstream(t, true)
	u.app.(*handlers.App).Config.Catalog.MaxEntries = 1
	u.push([]byte("config"))
	r := u.repository(login(t, u.host, "alice", password))
	r.Name = u.host + "/" + remote.CatalogName
	if all, err := newClient(t).Catalog(t.Context(), r); !slices.Equal(all, []string{"team/app"}) {
		t.Errorf("got %q (%v)", all, err)
	}
}

func TestACatalogIsCompleteOrAnError(t *testing.T) {
	for name, second := range map[string]answer{
		"missing":          says(http.StatusNotFound, ""),
		"cursor deleted":   says(http.StatusBadRequest, ""),
		"failure":          says(http.StatusInternalServerError, ""),
		"half a document":  says(http.StatusOK, lastRepositories[:20]),
		"another document": says(http.StatusOK, `{"message":"sign in"}`),
		"stale":            says(http.StatusOK, lastRepositories, "Warning", isStale),
		"endless":          says(http.StatusOK, lastRepositories, "Link", toNext),
	} {
		f := &fake{first: func(r *http.Request) answer {
			switch {
			case r.URL.Path != "/v2/_catalog":
				return nil
			case r.URL.RawQuery != "":
				return second
			}
			return says(http.StatusOK, firstRepositories, "Link", toNext)
		}}
		withFake(t, name, f, func(t *testing.T, c *remote.Client, r remote.Repository) {
			r.Name = "r.test/" + remote.CatalogName
			if all, err := c.Catalog(t.Context(), r); err == nil {
				t.Errorf("got %q", all)
			}
		})
	}
}
