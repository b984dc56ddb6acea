package access

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/appliance/cluster"
	"skerry.dev/skerry/meta"
)

// userAtLimit returns a user with the tokens team/0 to team/99. The first three have expired, team/2 earliest, and
// team/2 is a member of a set.
func userAtLimit(t *testing.T) userOperator {
	t.Helper()
	_, a := renewalWorld(t, 0)
	a.Audit.log = a.Log
	a.InSet = func(g meta.Grantee) (bool, error) { return g.Name == "team/2", nil }
	role := meta.Binding{Role: "registry-admin", Kind: meta.SubjectUser, Subject: "ann", On: "team"}
	err := errors.Join(a.Meta.PutAccount(t.Context(), meta.Account{Name: "ann"}), a.Meta.Grant(t.Context(), role, ""))
	for i := range delegateTokensMax {
		token := meta.Token{Name: fmt.Sprint("team/", i), Secret: fmt.Sprint(i)}
		if i <= 3 {
			token.Expires = time.Now().AddDate(0, 0, []int{-1, -2, -3, 1}[i])
		}
		err = errors.Join(err, a.Meta.CreateToken(t.Context(), token, nil))
	}
	if err != nil {
		t.Fatal(err)
	}
	if a.Authority, err = auth.New(auth.Config{Source: a.Meta.DB, Key: make([]byte, signingKeyBytes)}); err != nil {
		t.Fatal(err)
	}
	who, _, err := a.Authority.PrincipalOf(meta.SubjectUser, "ann")
	if err != nil {
		t.Fatal(err)
	}
	return userOperator{accountOperator{a}, who}
}

func TestAtTheLimitANewTokenReplacesTheLongestExpired(t *testing.T) {
	o := userAtLimit(t)
	add := func(name string, want error, absent string) {
		t.Helper()
		if _, err := o.AddToken(t.Context(), name, api.TokenRequest{}, "ann"); !errors.Is(err, want) {
			t.Errorf("%s: %v, want %v", name, err, want)
		}
		tokens, _, err := o.managed()
		if len(tokens) != delegateTokensMax || slices.ContainsFunc(tokens, named(absent)) {
			t.Errorf("%s: %d tokens, %v; want the limit, without %q", name, len(tokens), err, absent)
		}
	}
	node := o.all.access.Cluster
	node.Clock = cluster.NewClock(func() time.Time { return time.Unix(0, 0) })
	node.Clock.Follow(o.all.access.Meta.DB, false)
	add("team/doubt", api.ErrConflict, "team/doubt")
	node.Clock = cluster.NewClock(time.Now)
	add("team/50", api.ErrConflict, "")
	add("team/a", nil, "team/1")
	add("team/b", nil, "team/0")
	add("team/c", api.ErrConflict, "team/c")
}
