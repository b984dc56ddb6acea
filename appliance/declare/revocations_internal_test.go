package declare

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

func requestWithHash(k itemKey, hash string) api.SyncRequest {
	spec := `"passwordHash":%q`
	if k.kind == resource.TokenKind {
		spec = `"expires":"never","secretHash":%q`
	}
	return api.SyncRequest{Documents: []api.Document{testDocument(k, spec, hash)}}
}

// The model has the hash in force and the revoked ones. An export may have any hash that was ever in force.
func TestOnlyResetRestoresARevokedHashOutsideOfSets(t *testing.T) {
	g := newTestRegistry(t)
	for seed := range uint64(12) {
		random := rand.New(rand.NewPCG(seed, 0))
		k := itemKey{[]string{resource.UserKind, resource.TokenKind}[seed%2], fmt.Sprint("n", seed)}
		inForce, revoked, exports := "", map[string]bool{}, []string{newHash(k.kind), newHash(k.kind)}
		for step := range 25 {
			switch action := random.IntN(6); {
			case action == 0 && inForce != "":
				g.renewByHand(k)
				revoked[inForce] = true
				inForce, _ = g.login(k)
				exports = append(exports, inForce)
			case action == 1 && inForce != "":
				g.deleteByHand(k)
				revoked[inForce], inForce = true, ""
			default:
				hash := exports[random.IntN(len(exports))]
				q := requestWithHash(k, hash)
				q.Reset, q.DryRun = random.IntN(3) == 0, action == 2
				var want error
				if revoked[hash] && !q.Reset {
					want = errRevoked
				} else if !q.DryRun {
					inForce, revoked[hash] = hash, false
				}
				if _, err := g.apply(q); !errors.Is(err, want) {
					t.Fatalf("seed %d, step %d: got %v, want %v", seed, step, err, want)
				}
			}
			if got, _ := g.login(k); got != inForce {
				t.Fatalf("seed %d, step %d: the hash is %q, want %q", seed, step, got, inForce)
			}
		}
	}
}

func TestARevocationHoldsForAFirstSyncAndAnotherName(t *testing.T) {
	g, ci, hash := newTestRegistry(t), itemKey{resource.TokenKind, "ci"}, newHash(resource.TokenKind)
	_, err := g.apply(requestWithHash(ci, hash))
	g.must(err)
	g.renewByHand(ci)
	for _, k := range []itemKey{{resource.TokenKind, "deploy"}, ci} {
		for _, set := range []string{"", "main", "main"} {
			q := requestWithHash(k, hash)
			q.Set = set
			_, err := g.apply(q)
			if got, _ := g.login(k); got == hash || !errors.Is(err, errRevoked) {
				t.Fatalf("%s in the set %q: %v", k, set, err)
			}
		}
	}
	q := requestWithHash(ci, hash)
	q.Reset = true
	_, err = g.apply(q)
	g.must(err)
	q.Reset, q.Set = false, "main"
	_, err = g.apply(q)
	if got, _ := g.login(ci); got != hash || err != nil {
		t.Errorf("a sync does not keep the restored secret: %v", err)
	}
}

func TestRevocationsAreBounded(t *testing.T) {
	g := newTestRegistry(t)
	token := func(name string) itemKey { return itemKey{resource.TokenKind, name} }
	for _, name := range []string{"old", "busy"} {
		g.must(g.Meta.CreateToken(t.Context(), meta.Token{Name: name, Secret: newHash(resource.TokenKind)}, nil))
	}
	g.renewByHand(token("old"))
	for range revokedMax {
		g.renewByHand(token("busy"))
	}
	for i := range deletedMax + 2 {
		g.must(g.storeRevocations(t.Context(), token(fmt.Sprint("deleted", i)), []string{"sum"}))
	}
	g.renewByHand(token("busy"))
	st := newStoredState()
	g.must(st.readRevocations(g.Meta.DB))
	for name, want := range map[string]int{"old": 1, "busy": revokedMax, "deleted0": 0, "deleted1": 0, "deleted2": 1} {
		if got := len(st.revocations[token(name)]); got != want {
			t.Errorf("%s has %d revoked hashes, want %d", name, got, want)
		}
	}
}

func TestAnApplyOfAnUnusableHashKeepsTheRenewedSecret(t *testing.T) {
	for _, first := range []string{"harbor", ""} {
		g, ci := newTestRegistry(t), itemKey{resource.TokenKind, "ci"}
		q := requestWithHash(ci, auth.UnusableHash(ci.name))
		q.Set = first
		_, err := g.apply(q)
		g.must(err)
		g.renewByHand(ci)
		want, _ := g.login(ci)
		for _, q.Set = range []string{"", first} {
			_, err = g.apply(q)
			if got, _ := g.login(ci); got != want || err != nil {
				t.Errorf("set %q, then %q: the hash is %q, want %q: %v", first, q.Set, got, want, err)
			}
		}
	}
}
