package objects_test

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"path"
	"slices"
	"testing"

	"skerry.dev/skerry/appliance/objects"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

func policyFor(team string, count int, suspend bool) string {
	return fmt.Sprintf(`{"suspend": %t, "rules": [{"repositories": ["%s/*"], "keep": {"mostRecentlyPushedCount": %d}}]}`,
		suspend, team, count)
}

// storePolicy only writes a policy to the metadata, as another node does.
func (n *node) storePolicy(namespace, name, doc string) {
	n.t.Helper()
	old, _ := n.Meta.Resource(resource.RetentionKind, namespace, name) // the version is 0 if there is none
	_, err := n.Meta.PutResource(n.t.Context(), meta.Resource{
		Kind: resource.RetentionKind, Namespace: namespace, Name: name, Version: old.Version, Doc: []byte(doc),
	})
	n.must(err)
}

// Decoding a policy takes dozens of allocations, so their number shows whether the other policies are decoded.
func TestOtherPoliciesAreNotDecodedAgain(t *testing.T) {
	const others = 300
	n, count := newNode(t), 0
	apply := func(name string) func() {
		return func() {
			count++
			n.apply(resource.RetentionKind, name, policyFor("shop", count, false))
		}
	}
	works := map[string]func(){
		"the first policy": apply("a"), "the last policy": apply("z"), "the policy of a team": apply("shop/a"),
		"the status": func() { n.RuleProblems() },
	}

	alone := map[string]float64{}
	for name, work := range works {
		alone[name] = testing.AllocsPerRun(3, work)
	}
	for i := range others {
		team := fmt.Sprint("other", i)
		n.store(resource.RetentionKind, team, policyFor(team, 1, false))
	}
	for name, work := range works {
		if beside := testing.AllocsPerRun(3, work); beside > alone[name]+5*others {
			t.Errorf("%s: %.0f allocations beside %d other policies, %.0f without", name, beside, others, alone[name])
		}
	}
}

// The model is a node that has just started, and so decodes all policies.
func TestRememberedPoliciesFollowTheStoredOnes(t *testing.T) {
	random, n := rand.New(rand.NewPCG(1, 2)), newNode(t)
	n.store(resource.UpstreamKind, "cache", `{"registry": "r.example"}`)
	outcomes := map[bool]int{}
	for range 400 {
		namespace, name := []string{"", "shop", "cache"}[random.IntN(3)], fmt.Sprint("p", random.IntN(2))
		switch random.IntN(8) {
		case 0:
			n.storePolicy(namespace, name, `{"spec": 1}`)
		case 1, 2, 3:
			spec := policyFor(cmp.Or(namespace, "any"), 1+random.IntN(9), random.IntN(2) == 0)
			n.storePolicy(namespace, name, object(resource.RetentionKind, path.Join(namespace, name), spec))
		default:
			if old, err := n.Meta.Resource(resource.RetentionKind, namespace, name); err == nil {
				n.must(n.Meta.DeleteResource(t.Context(), old.Kind, namespace, name))
			}
		}

		got, gotErr := n.RetentionRules()
		want, wantErr := objects.New(n.Config).RetentionRules()
		if fmt.Sprint(gotErr) != fmt.Sprint(wantErr) || !slices.EqualFunc(got, want, resource.RetentionRule.Equal) {
			t.Fatalf("the rules are %v (%v), want %v (%v)", got, gotErr, want, wantErr)
		}
		clear(got) // a caller must not reach the remembered rules

		active := wantErr != nil ||
			slices.ContainsFunc(want, func(r resource.RetentionRule) bool { return !r.Suspend && !r.KeepsAll() })
		if outcomes[active]++; n.Active(objects.RetentionJob) != active {
			t.Fatalf("with the rules %v (%v), retention must be active: %t", want, wantErr, active)
		}
	}
	if min(outcomes[true], outcomes[false]) < 40 {
		t.Errorf("the outcomes are %v", outcomes)
	}
}
