package server

import (
	"net/http"
	"net/url"
	"strings"

	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/appliance/oci/fileset"
	"skerry.dev/skerry/appliance/registry"
	"skerry.dev/skerry/meta"
)

// Route returns the route of a client's request, and its repository, for traces. It returns "" for probes, metrics and
// the like.
func Route(r *http.Request) (route, repository string) {
	path := r.URL.Path
	switch {
	case auth.IsTokenPath(path):
		return path, ""
	case path == "/v2", strings.HasPrefix(path, "/v2/"):
		return registry.Route(r.URL)
	case strings.HasPrefix(path, hubMirror+"/v2/"):
		return registry.Route(&url.URL{Path: path[len(hubMirror):]})
	case strings.HasPrefix(path, fileset.Root):
		a, _ := fileset.Parse(path[len(fileset.Root):]) // a wrong path has a route, too
		repo, _ := meta.ParseRepoName(a.Repository)
		return fileset.Root + "{name}:{reference}/{path}", string(repo)
	case strings.HasPrefix(path, "/apis/"):
		all := strings.SplitN(path, "/", 6) // the kind is the fifth, and a name may follow
		return strings.Join(all[:min(5, len(all))], "/"), ""
	}
	return "", ""
}
