package registry_test

import (
	"context"
	"net/http"
	"testing"

	"skerry.dev/skerry/appliance/registry"
	"skerry.dev/skerry/meta"
)

// namedStreams are image streams whose names, and the names of whose tags, are their states.
type namedStreams struct{ registry.Streams }

func (namedStreams) Synced(repo meta.RepoName) bool { return repo.Namespace() == "cluster" }

func (namedStreams) Current(_ context.Context, _ meta.RepoName, t meta.Tag) bool { return t != "moved" }

func (namedStreams) Empty(_ context.Context, repo meta.RepoName) (empty, known bool) {
	return repo == "cluster/empty", repo != "cluster/unknown"
}

func withStreams(c *registry.Config) { c.Streams = namedStreams{} }

func TestATagBehindItsStreamIsServedWithAWarning(t *testing.T) {
	w := newWorld(t, withStreams)
	for tag, warning := range map[string]string{
		"current": "", "moved": `110 skerry "Response is Stale: the image stream names another image"`,
	} {
		w.pushImage("team/app", tag)
		w.do("GET", "/v2/team/app/manifests/"+tag, nil).want(http.StatusOK).wantHead("Warning", warning)
	}
}

func TestAnEmptyStreamHasATagList(t *testing.T) {
	w := newWorld(t, withStreams)
	_, err := w.meta.PutResource(t.Context(), meta.Resource{Kind: meta.StreamKind, Name: "own/empty", Doc: []byte("{}")})
	w.must(err)
	for _, namespace := range []string{"cluster", "own"} {
		w.do("GET", "/v2/"+namespace+"/empty/tags/list", nil).want(http.StatusOK)
		w.do("GET", "/v2/"+namespace+"/none/tags/list", nil).want(http.StatusNotFound).wantHead("Warning", "")
	}
	w.do("GET", "/v2/cluster/unknown/tags/list", nil).want(http.StatusNotFound).
		wantHead("Warning", `110 skerry "Response is Stale: its upstream was not asked, or did not respond"`)
}
