package api

import (
	"context"
	"net/http"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/meta"
)

// A CatalogsOperator finds the images that list other images for an OpenShift cluster: operator catalogs and releases.
type CatalogsOperator interface {
	// Catalogs lists the catalogs, sorted by name.
	Catalogs(ctx context.Context) ([]Catalog, error)
	// Releases lists the release images of OpenShift, sorted by name.
	Releases(ctx context.Context) ([]Release, error)
	// UpdateSetup returns what a cluster needs to ask this registry for updates.
	UpdateSetup(ctx context.Context) (UpdateSetup, error)
}

// A Catalog is an image with an operator catalog.
type Catalog struct {
	Repository meta.RepoName `json:"repository"`
	Tag        meta.Tag      `json:"tag"`
	FileBased  bool          `json:"fileBased,omitempty"` // false for a catalog with an SQLite database
}

// A Release is a release image of OpenShift.
type Release struct {
	Repository meta.RepoName   `json:"repository"`
	Tag        meta.Tag        `json:"tag"`
	Sources    []ReleaseSource `json:"sources"`
	Problem    string          `json:"problem,omitempty"` // why the components are unknown; Sources is then empty
	Digest     digest.Digest   `json:"digest,omitempty"`
	Signatures [][]byte        `json:"signatures,omitempty"` // of GPG; unverified if no known key has signed
}

// A ReleaseSource is a repository of another registry from which a release takes components.
type ReleaseSource struct {
	Name         string          `json:"name"`         // with the host, as the release names it
	Repositories []meta.RepoName `json:"repositories"` // the repositories here that have some of the components
	Components   int             `json:"components"`
	Missing      int             `json:"missing"` // the number of components that are in none of Repositories
}

const catalogsPath, releasesPath = Prefix + "/catalogs", Prefix + "/releases"

func (h *handler) releasesRoute() route {
	return h.forAdmins("GET "+releasesPath, "List the releases of OpenShift, and the repositories of their components",
		answer(func(r *http.Request, _ string, _ none) ([]Release, error) { return h.Operator.Releases(r.Context()) }))
}

// Releases is [CatalogsOperator.Releases]. An older server answers with the status 404.
func (c *Client) Releases(ctx context.Context) (all []Release, err error) {
	return all, c.call(ctx, http.MethodGet, releasesPath, nil, &all)
}

func (h *handler) catalogsRoute() route {
	return h.forAdmins("GET "+catalogsPath, "List the catalogs of operators in the Kubernetes cluster",
		answer(func(r *http.Request, _ string, _ none) ([]Catalog, error) { return h.Operator.Catalogs(r.Context()) }))
}

// Catalogs is [CatalogsOperator.Catalogs].
func (c *Client) Catalogs(ctx context.Context) (all []Catalog, err error) {
	return all, c.call(ctx, http.MethodGet, catalogsPath, nil, &all)
}
