package revocations

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/appliance/cluster/history"
	"skerry.dev/skerry/meta"
)

var key = []byte("a key of thirty-two bytes or more")

// randomAccess draws from few names, so that two draws have much in common.
func randomAccess(random *rand.Rand) (a meta.Access) {
	pick := func(from ...string) string { return from[random.IntN(len(from))] }
	for _, name := range []string{"admin", "ann", "bob"} {
		if random.IntN(4) > 0 {
			a.Accounts = append(a.Accounts, meta.Account{
				Name: name, Secret: pick("bcrypt$one", "bcrypt$one", "bcrypt$two", "sha256$salt$three"),
				Admin: random.IntN(2) == 0, Groups: []string{pick("dev", "ops", "dev", auth.GroupDisabled)},
			})
		}
		if random.IntN(8) == 0 {
			a.Bindings = append(a.Bindings, meta.DisabledName(name))
		}
	}

	for range 5 {
		a.Bindings = append(a.Bindings, meta.Binding{
			Kind: meta.SubjectUser, Subject: pick("ann", "bob"),
			Role: pick("registry-admin", "registry-editor", "registry-viewer", "system:image-pusher", "system:image-pruner"),
			On:   pick("*", "team", "team/app", "other", "te*"),
		})
	}

	if random.IntN(4) > 0 {
		a.Tokens = []meta.Token{{Name: "ci", Secret: pick("sha256$$one", "sha256$$two", "bcrypt$imported")}}
	}
	return a
}

// rights is the model: each thing that somebody can do, as a text.
func rights(a meta.Access) (all []string) {
	for _, u := range a.Accounts {
		if auth.Disabled(u) || slices.ContainsFunc(a.Bindings, disables(u.Name)) {
			continue
		}
		all = append(all, u.Name+" exists")
		if u.Admin {
			all = append(all, u.Name+" administers")
		}
		for _, group := range u.Groups {
			all = append(all, u.Name+" is in "+group)
		}
	}

	for _, b := range a.Bindings {
		for _, repo := range []string{"team/app", "team/db", "test/app", "other/app", "third/app"} {
			for _, action := range []auth.Action{auth.Pull, auth.Push, auth.Delete, auth.Delegate} {
				if auth.RoleActions(b.Role)&action != 0 && auth.Covers(b.On, repo) {
					all = append(all, fmt.Sprint(b.Subject, " may ", action, " in ", repo))
				}
			}
		}
	}

	for _, t := range a.Tokens {
		all = append(all, t.Name+" exists")
	}
	slices.Sort(all)
	return slices.Compact(all)
}

func secrets(a meta.Access) map[string]string {
	all := map[string]string{}
	for _, u := range a.Accounts {
		all[u.Name] = u.Secret
	}
	for _, t := range a.Tokens {
		all[t.Name] = t.Secret
	}
	return all
}

func TestARestoreLeavesExactlyTheRightsThatBothStatesHave(t *testing.T) {
	for seed := range uint64(3000) {
		random := rand.New(rand.NewPCG(seed, 1))
		snapshot, present := randomAccess(random), randomAccess(random)
		before, now := secrets(snapshot), secrets(present)
		presentRights := rights(present)
		want := slices.DeleteFunc(rights(snapshot), func(right string) bool { return !slices.Contains(presentRights, right) })

		r := newRevoker(snapshot, key)
		r.revoke(inForceOf(present, key))
		if got := rights(r.Access); !slices.Equal(got, want) {
			t.Fatalf("seed %d: the rights are\n%q, want\n%q", seed, got, want)
		}
		for name, secret := range secrets(r.Access) {
			if unchanged := before[name] == now[name]; unchanged != (secret == before[name]) {
				t.Fatalf("seed %d: %s had %q, then %q, and is restored with %q", seed, name, before[name], now[name], secret)
			}
		}

		if r.resetAdmin(); !r.administers(r.Accounts[len(r.Accounts)-1]) {
			t.Fatalf("seed %d: no administrator is left: %+v", seed, r.Access)
		}
	}
}

func TestTheFileHasNoHashOfAChosenPassword(t *testing.T) {
	hash, err := auth.HashPassword("a chosen password")
	if err != nil {
		t.Fatal(err)
	}
	if l := newLogin(key, hash, time.Now()); l.Hash != "" || l.Fingerprint == "" {
		t.Errorf("the file has %+v", l)
	}
}

func TestAFileFollowsOnlyItsOwnPast(t *testing.T) {
	original := history.Run{First: 1, Term: 1, ID: "a"}
	at := func(index uint64, runs ...history.Run) history.History {
		return history.History{Runs: runs, Index: index, Current: true}
	}
	const skipped = 20 + history.RestoreSkip
	restored := File{
		History: at(skipped+5, original, history.Run{First: skipped, Term: 2, ID: "b"}), RestoredFrom: []uint64{20},
	}
	clone := File{History: at(40, original, history.Run{First: 15, Term: 2, ID: "c"})}

	for name, c := range map[string]struct {
		file  File
		index uint64
		want  bool
	}{
		"an earlier snapshot":          {File{History: at(25, original)}, 20, true},
		"a later snapshot":             {File{History: at(25, original)}, 30, false},
		"the restored snapshot":        {restored, 20, true},
		"one before the restored one":  {restored, 10, true},
		"one after the restored one":   {restored, 30, false},
		"one from before the cloning":  {clone, 10, true},
		"one of the clone's original":  {clone, 20, false},
		"a restore that has not begun": {File{History: at(skipped, original), RestoredFrom: []uint64{20}}, 30, false},
	} {
		if got := c.file.Follows(at(c.index, original), c.index); got != c.want {
			t.Errorf("%s: %t", name, got)
		}
	}
}

func TestARoleStaysThatANewGroupCovers(t *testing.T) {
	own := meta.Binding{Kind: meta.SubjectUser, Subject: "ann", Role: "registry-editor", On: "team"}
	ofGroup := meta.Binding{Kind: meta.SubjectGroup, Subject: "dev", Role: "registry-editor", On: "team"}
	annIn := func(groups ...string) []meta.Account { return []meta.Account{{Name: "ann", Groups: groups}} }
	present := meta.Access{Accounts: annIn("dev"), Bindings: []meta.Binding{ofGroup}}

	for wasMember, groups := range map[bool][]string{false: nil, true: {"dev"}} {
		r := newRevoker(meta.Access{Accounts: annIn(groups...), Bindings: []meta.Binding{own, ofGroup}}, key)
		r.revoke(inForceOf(present, key))
		if slices.Contains(r.Bindings, own) == wasMember {
			t.Errorf("if she was a member (%t), the roles are %v", wasMember, r.Bindings)
		}
	}
}

func TestAnotherBranchTakesOnlyWhatItHasRevoked(t *testing.T) {
	for seed := range uint64(1000) {
		random := rand.New(rand.NewPCG(seed, 2))
		snapshot, start := randomAccess(random), randomAccess(random)
		want := rights(snapshot)

		unchanged := inForceOf(start, key)
		unchanged.Start = new(inForceOf(start, key))
		r := newRevoker(snapshot, key)
		r.revoke(inForceOf(snapshot, key).withChangesOf(unchanged))
		if got := rights(r.Access); !slices.Equal(got, want) || len(r.changes) > 0 {
			t.Fatalf("seed %d: a branch without changes has made these: %v", seed, r.changes)
		}

		present := randomAccess(random)
		branch := inForceOf(present, key)
		branch.Start = new(inForceOf(snapshot, key))
		r.revoke(inForceOf(snapshot, key).withChangesOf(branch))
		for _, right := range rights(r.Access) {
			if !slices.Contains(rights(present), right) {
				t.Fatalf("seed %d: %s, although the branch has revoked that", seed, right)
			}
		}
	}
}
