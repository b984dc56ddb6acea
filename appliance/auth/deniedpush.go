package auth

import (
	"net/http"
	"path"
	"slices"

	"skerry.dev/skerry/meta"
)

// deniedPushesMax limits claims.DeniedPush, because a token must fit into a header. A push has only one target.
const deniedPushesMax = 4

// deniedPushes returns the repositories to which a client has asked to push, and for which it got no access at all.
func deniedPushes(asked, granted []Scope) (repos []string) {
	for _, s := range asked {
		wantsPush := s.Type == typeRepository && slices.Contains(s.Actions, "push")
		if !wantsPush || slices.ContainsFunc(granted, func(g Scope) bool { return g.Name == s.Name }) {
			continue
		}
		if _, err := meta.ParseRepoName(s.Name); err == nil && len(repos) < deniedPushesMax {
			repos = append(repos, s.Name)
		}
	}
	return repos
}

// PreparesPush reports whether r, a denied read of repo, is the first step of a push. Clients check which parts of an
// image exist before they upload any. So a client without any role gives up before its first write.
//
// An access token records what the client has asked for. With other credentials, the sign is a HEAD request for a blob,
// because a denied pull already ends at the manifest. The client controls both, so the result must grant nothing.
func (p *Principal) PreparesPush(r *http.Request, repo string) bool {
	if p.scope != nil {
		return slices.Contains(p.scope.deniedPush, repo)
	}
	return r.Method == http.MethodHead && path.Base(path.Dir(r.URL.Path)) == "blobs"
}
