package auth_test

import (
	"errors"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/meta"
)

// The roles must allow the same actions as in OpenShift.
func TestWhatEachRoleAllows(t *testing.T) {
	w := newWorld(t)
	want := map[string]string{
		"cluster-admin": "pull push delete catalog administer metrics", "registry-admin": "pull push delete catalog",
		"registry-editor": "pull push delete catalog", "registry-viewer": "pull catalog",
		"system:image-builder": "pull push catalog", "system:image-pusher": "pull push catalog",
		"system:image-puller": "pull catalog", "system:image-pruner": "delete catalog", "no-such-role": "",
		"registry-monitoring": "metrics",
	}
	for _, r := range auth.Roles() {
		if _, ok := want[r.Name]; !ok {
			t.Errorf("role %s is not in the matrix", r.Name)
		}
	}
	names := map[auth.Action]string{
		auth.Pull: "pull", auth.Push: "push", auth.Delete: "delete", auth.Catalog: "catalog", auth.Administer: "administer",
		auth.Scrape: "metrics",
	}
	for role, may := range want {
		secret := w.made("user-of-" + strings.ReplaceAll(role, ":", "-"))
		name := "user-of-" + strings.ReplaceAll(role, ":", "-")
		w.grant(role, meta.SubjectUser, name, "*")
		p := w.in(w.login(name, secret))
		for action, word := range names {
			repo := "team/app"
			if action == auth.Administer || action == auth.Scrape {
				repo = ""
			}
			if got, want := p.Allow(t.Context(), action, repo) == nil, strings.Contains(may, word); got != want {
				t.Errorf("%s may %s: %v, want %v", role, word, got, want)
			}
		}
	}
}

func TestPatterns(t *testing.T) {
	w := newWorld(t)
	for _, c := range []struct{ pattern, matches, not string }{
		{"team", "team/app team/a/b team", "teams/app a/team team-a/app"},
		{"*", "a a/b a/b/c", ""},
		{"team-*", "team-a/app team-b/x/y team-c", "team/app a/team-a"},
		{"te?m", "team/app term", "teem2/x tem/x"},
		{"*/app", "team/app a/b/app", "app team/apps"},
		{"team/*", "team/app team/a/b", "team teams/a"},
		{"team/app", "team/app", "team/app2 team/app/x team"},
		{"team/app-?", "team/app-1", "team/app-12 team/app-"},
		{"t*/*b*/c", "team/b/c t/abba/c t/x/b/c", "team/a/c"},
	} {
		w.must(auth.CheckPattern(c.pattern))
		name := "u" + strings.NewReplacer("/", "-", "*", "s", "?", "q").Replace(c.pattern)
		secret := w.made(name)
		w.grant("registry-viewer", meta.SubjectUser, name, c.pattern)
		p := w.in(w.login(name, secret))
		for repo := range strings.FieldsSeq(c.matches) {
			w.wants(p, auth.Pull, repo, nil)
		}
		for repo := range strings.FieldsSeq(c.not) {
			w.wants(p, auth.Pull, repo, auth.ErrDenied)
		}
		if c.pattern != "*" {
			w.wants(p, auth.Pull, "", auth.ErrDenied)
		}
	}
	for _, bad := range []string{
		"", "/team", "team/", "Team", "host:5000/team", "a b", "team/**\x00", strings.Repeat("a", 256), "é",
	} {
		if err := auth.CheckPattern(bad); !errors.Is(err, auth.ErrName) {
			t.Errorf("pattern %q: %v", bad, err)
		}
	}
}

func TestWhatGroupsMay(t *testing.T) {
	w := newWorld(t)
	secret := w.made("ann", func(a *meta.Account) { a.Groups = []string{"dev", "system:masters"} })
	robot := w.robot("ci", 0)
	w.grant("registry-editor", meta.SubjectGroup, "dev", "dev")
	w.grant("registry-viewer", meta.SubjectGroup, auth.GroupAuthenticated, "shared")
	w.grant("system:image-puller", meta.SubjectGroup, auth.GroupUnauthenticated, "public")
	ann, ci := w.in(w.login("ann", secret)), w.in(w.bearer(robot))
	nobody, _ := w.Authenticate(request(""))
	w.wants(ann, auth.Push, "dev/app", nil)
	w.wants(ci, auth.Push, "dev/app", auth.ErrDenied)
	w.wants(ci, auth.Pull, "shared/app", nil)
	w.wants(nobody, auth.Pull, "shared/app", auth.ErrDenied)
	w.wants(nobody, auth.Pull, "public/app", nil)
	w.wants(nobody, auth.Push, "public/app", auth.ErrDenied)
	w.wants(ann, auth.Pull, "public/app", nil) // a login never has fewer permissions than no login
	w.wants(ann, auth.Administer, "", auth.ErrDenied)
	w.wants(nobody, auth.Catalog, "", nil)
	w.revoke("system:image-puller", meta.SubjectGroup, auth.GroupUnauthenticated, "public")
	nobody, _ = w.Authenticate(request(""))
	w.wants(nobody, auth.Catalog, "", auth.ErrDenied)
	w.wants(w.in(w.login("ann", secret)), auth.Catalog, "", nil) // although the list is empty
}

// An administrator of one namespace must not administer the registry.
func TestAdministeringNeedsAll(t *testing.T) {
	w := newWorld(t)
	secret := w.made("ann")
	w.grant("cluster-admin", meta.SubjectUser, "ann", "team")
	w.wants(w.in(w.login("ann", secret)), auth.Administer, "", auth.ErrDenied)
	w.grant("cluster-admin", meta.SubjectUser, "ann", "*")
	w.wants(w.in(w.login("ann", secret)), auth.Administer, "", nil)
	admin := w.made("root", func(a *meta.Account) { a.Admin = true })
	w.wants(w.in(w.login("root", admin)), auth.Administer, "", nil)
}

// An account with a reserved name may exist from before the name was reserved.
func TestNobodyIsRecordedAsTheRegistryItself(t *testing.T) {
	w := newWorld(t)
	for _, name := range []string{auth.ActorLocal, auth.ActorPruner, meta.ActorImport} {
		if got := w.in(w.login(name, w.made(name))); got.String() != "user:"+name || got.Name != name {
			t.Errorf("account %s is recorded as %s", got.Name, got)
		}
		if got := w.in(w.bearer(w.robot(name, 0))).String(); got != "token:"+name {
			t.Errorf("robot %s is recorded as %s", name, got)
		}
	}
}

func TestNames(t *testing.T) {
	for _, good := range []string{"ann", "ann@example.org", "CI-1", "jürgen", strings.Repeat("x", 255)} {
		if err := auth.CheckName(good); err != nil {
			t.Error(err)
		}
	}
	for _, bad := range []string{
		"", "a:b", "system:admin", "system:", "a b", "a\n", "\x00", "a\u202e", "\xff", strings.Repeat("x", 256),
		"local", "Local", "pruner", "import",
	} {
		if err := auth.CheckName(bad); !errors.Is(err, auth.ErrName) {
			t.Errorf("name %q: %v", bad, err)
		}
	}
	if auth.CheckGroup("system:authenticated") == nil || auth.CheckGroup("dev:ops") != nil {
		t.Error("groups")
	}
	for _, b := range []meta.Binding{
		{Role: "admin", Kind: meta.SubjectUser, Subject: "a", On: "*"},
		{Role: "registry-viewer", Kind: "user", Subject: "a", On: "*"},
		{Role: "registry-viewer", Kind: meta.SubjectUser, Subject: "", On: "*"},
		{Role: "registry-viewer", Kind: meta.SubjectUser, Subject: "a", On: ""},
	} {
		if err := auth.CheckBinding(b); !errors.Is(err, auth.ErrName) {
			t.Errorf("binding %+v: %v", b, err)
		}
	}
}
