package meta_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"skerry.dev/skerry/meta"
)

// Decoding a rule takes several allocations, so their number shows whether the rules are decoded.
func TestTagRulesAreNotDecodedForEachTag(t *testing.T) {
	const others = 500
	w := newWorld(t)
	work := func() float64 {
		return testing.AllocsPerRun(5, func() {
			w.push(manifest("app", "one", []meta.Tag{"v1"}))
			w.must(w.DeleteTag(t.Context(), "app", "v1", ""))
			_, err := w.TagRules()
			w.must(err)
			_, err = w.TagRulesOf("app")
			w.must(err)
		})
	}

	alone := work()
	var rules []meta.TagRule
	for i := range others {
		rules = append(rules, meta.TagRule{Repositories: fmt.Sprint("other", i, "/*"), Tags: "v*"})
	}
	w.must(w.SetTagRules(t.Context(), rules, ""))
	if beside := work(); beside > alone+others {
		t.Errorf("%.0f allocations beside %d rules, %.0f without", beside, others, alone)
	}
}

// A ruledNode has the rules that its database must enforce.
type ruledNode struct {
	*world
	rules []meta.TagRule
}

func randomRules(random *rand.Rand) (rules []meta.TagRule) {
	for range random.IntN(3) {
		rules = append(rules, meta.TagRule{Repositories: "app", Tags: fmt.Sprint("v", random.IntN(3))})
	}
	return rules
}

// checkRules deletes each tag, and compares the results with the rules.
func (n *ruledNode) checkRules() {
	n.t.Helper()
	got, err := n.TagRules()
	n.must(err)
	if !slices.Equal(got, n.rules) {
		n.t.Fatalf("the rules are %v, want %v", got, n.rules)
	}
	clear(got) // a caller must not reach the rules of the state machine

	for _, tag := range []meta.Tag{"v0", "v1", "v2"} {
		n.push(manifest("app", "one", []meta.Tag{tag}))
		_, refused := errors.AsType[*meta.ImmutableError](n.DeleteTag(n.t.Context(), "app", tag, ""))
		if want := slices.Contains(n.rules, meta.TagRule{Repositories: "app", Tags: string(tag)}); refused != want {
			n.t.Fatalf("%s is protected: %t, with the rules %v", tag, refused, n.rules)
		}
	}
}

// commandsFor returns commands that read the old rules, set new ones, and delete the tag v0 under these.
func commandsFor(t *testing.T, rules []meta.TagRule) [][]byte {
	w := newWorld(t)
	for range 2 {
		w.push(manifest("app", "one", []meta.Tag{"v0"}))
		_ = w.DeleteTag(t.Context(), "app", "v0", "") // the rules may refuse it
		w.must(w.SetTagRules(t.Context(), rules, ""))
	}
	return w.log
}

// applyAtOnce applies commands in one transaction.
func (n *ruledNode) applyAtOnce(commands [][]byte) error {
	var indexes []uint64
	for i := range commands {
		indexes = append(indexes, n.index+1+uint64(i))
	}
	_, err := n.db.Apply(indexes, commands, nil)
	n.index, _ = n.db.Position()
	return err
}

func TestEachNodeEnforcesTheRulesThatItHasStored(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	nodes := [2]*ruledNode{{world: newWorld(t)}, {world: newWorld(t)}}
	for range 100 {
		at := random.IntN(2)
		n, other, next := nodes[at], nodes[1-at], randomRules(random)
		switch random.IntN(5) {
		case 0:
			n.must(n.SetTagRules(t.Context(), next, ""))
			n.rules = next
		case 1:
			n.must(n.applyAtOnce(commandsFor(t, next)))
			n.rules = next
			_, err := n.ResolveTag("app", "v0")
			if want := slices.Contains(next, meta.TagRule{Repositories: "app", Tags: "v0"}); (err == nil) != want {
				t.Fatalf("v0 after a deletion in the transaction that has set %v: %v", next, err)
			}
		case 2:
			if err := n.applyAtOnce(append(commandsFor(t, next), nil)); err == nil {
				t.Fatal("a transaction with an invalid command was not rolled back")
			}
		case 3:
			path, index := shipped(t, other.db, t.TempDir())
			n.must(n.db.Install(path))
			n.rules, n.index = other.rules, index
		default:
			n.must(n.db.Checkpoint(0, nil))
		}
		n.checkRules()
	}
}
