package auth_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/meta"
)

func listable(p *auth.Principal, repo string) bool {
	return slices.ContainsFunc(p.Listable(), func(r meta.NameRange) bool { return r.First <= repo && repo <= r.Last })
}

func TestListableHasAllThatIsAllowedAndNoOtherTeam(t *testing.T) {
	w := newWorld(t)
	w.grant("registry-viewer", meta.SubjectGroup, auth.GroupUnauthenticated, "public")
	repos := strings.Fields("team team/app team/app/x team/app-1 team-a/app team2/app term a/b/app public/x")
	for i, pattern := range strings.Fields("team * team-* te?m */app team/* team/app team/app-? t*/*p*") {
		name := fmt.Sprint("user", i)
		secret := w.made(name)
		w.grant("system:image-pruner", meta.SubjectUser, name, pattern)
		p := w.in(w.login(name, secret))
		exact := !strings.ContainsAny(pattern, "*?")
		for _, repo := range repos {
			allowed := p.Allow(t.Context(), auth.Catalog, repo) == nil
			if got := listable(p, repo); got != allowed && (allowed || exact) {
				t.Errorf("role on %s: %s is listable: %v, allowed: %v", pattern, repo, got, allowed)
			}
		}
	}
}

func TestListableHasWhatOnlyAClusterAllows(t *testing.T) {
	w, _ := withNeighbour(t)
	if !listable(w.in(w.bearer(tokenOf("ann"))), "team/app") {
		t.Error("the cluster would not be asked about team/app")
	}
}
