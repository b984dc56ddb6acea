package auth_test

import (
	"testing"
	"time"

	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/meta"
)

// A user who may delegate a pattern must have access to every repository that the pattern matches.
func TestADelegatedPatternIsWithinThatOfTheUser(t *testing.T) {
	w := newWorld(t)
	patterns := []string{"*", "team", "tea?", "t*", "team/app", "team/*", "*/app", "team/a?p", "t?am/app", "ops"}
	repos := []string{"team", "team/app", "team/a/b", "teal/app", "tom/app", "ops/app", "ops", "a/app"}
	users := map[string]*auth.Principal{}
	for i, p := range patterns {
		name := "u" + string(rune('a'+i))
		secret := w.made(name)
		w.grant("registry-admin", meta.SubjectUser, name, p)
		users[p] = w.in(w.login(name, secret))
	}
	for mine, user := range users {
		if !user.Delegates(mine) || !user.Has("registry-editor", mine) || user.Has("cluster-admin", mine) {
			t.Errorf("registry-admin on %s does not delegate exactly that", mine)
		}
		for on, other := range users {
			if !user.Delegates(on) {
				continue
			}
			for _, repo := range repos {
				if other.Allow(t.Context(), auth.Pull, repo) == nil && user.Allow(t.Context(), auth.Pull, repo) != nil {
					t.Errorf("registry-admin on %s delegates %s, which has %s", mine, on, repo)
				}
			}
		}
	}
	for _, c := range [][2]string{
		{"*", "ops"}, {"team", "team/app"}, {"team", "team/*"}, {"t*", "team"}, {"t*", "team/a?p"}, {"team/*", "team/app"},
	} {
		if !users[c[0]].Delegates(c[1]) {
			t.Errorf("registry-admin on %s does not delegate %s", c[0], c[1])
		}
	}
}

// personalToken creates the token ann/ci, which belongs to ann, and returns its secret.
func (w *world) personalToken() string {
	w.t.Helper()
	secret, hash := auth.NewToken()
	w.must(w.store.CreateToken(w.t.Context(), meta.Token{Name: "ann/ci", Secret: auth.Owned(hash, "ann")}, nil))
	return secret
}

func TestANewAccountDoesNotReviveTheTokensOfItsName(t *testing.T) {
	w := newWorld(t)
	w.made("ann")
	secret := w.personalToken()
	w.in(w.login("ann/ci", secret))

	w.must(w.store.DeleteAccount(t.Context(), "ann", "admin"))
	w.pass(time.Minute)
	w.made("ann")
	w.out(w.login("ann/ci", secret))
}

func TestAPersonalTokenHasNoRoleThatItsOwnerLacks(t *testing.T) {
	w := newWorld(t)
	w.made("ann")
	secret := w.personalToken()
	w.grant("registry-viewer", meta.SubjectUser, "ann", "team")
	w.grant("registry-editor", meta.SubjectToken, "ann/ci", "team")
	token := w.in(w.login("ann/ci", secret))
	if views, edits := token.Has("registry-viewer", "team"), token.Has("registry-editor", "team"); !views || edits {
		t.Errorf("the token of a viewer is a viewer: %t, and an editor: %t", views, edits)
	}
}
