package declare

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/api/outcome"
	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/appliance/objects"
	"skerry.dev/skerry/kube/resource"
)

// countRuleChanges lets the registry store tag rules, and returns the number of its changes.
func (g *testRegistry) countRuleChanges() *int {
	changes := new(int)
	g.SetTagRules = func(ctx context.Context, change api.TagRulesChange, actor string) error {
		*changes++
		_, err := g.Objects.SetTagRules(ctx, change, actor, nil)
		return err
	}
	return changes
}

// ruleRequest has a central rule and a rule of the team shop for each tag.
func ruleRequest(except string, tags ...string) api.SyncRequest {
	q := api.SyncRequest{Set: "main", Prune: true, PruneKinds: []string{resource.TagRuleKind}}
	for _, owner := range []string{"", "shop"} {
		for _, tag := range tags {
			q.Documents = append(q.Documents, api.Document{Object: fmt.Appendf(nil, `{"apiVersion": "access.skerry.dev/v1",
				"kind": "TagRule", "metadata": {"name": %q, "namespace": %q},
				"spec": {"repositories": ["shop/*"], "tags": "%[1]s*", "except": %[3]q}}`, tag, owner, except)})
		}
	}
	return q
}

func (g *testRegistry) wantRules(want string) {
	g.t.Helper()
	stored, err := objects.ReadTagRules(g.Meta.DB)
	g.must(err)
	for _, owner := range []string{"", "shop"} {
		var got []string
		for _, rule := range stored[owner] {
			got = append(got, rule.Tags+rule.Except)
		}
		if strings.Join(got, " ") != want {
			g.t.Errorf("%q has the rules %q, want %q", owner, got, want)
		}
	}
}

func TestTheTagRulesOfAnOwnerAreOneChangeWithARecordForEach(t *testing.T) {
	g := newTestRegistry(t)
	changes := g.countRuleChanges()
	sync := func(q api.SyncRequest, wantChanges, wantRecords int, wantRecord string) {
		t.Helper()
		var records []string
		*changes = 0
		r := &syncRun{Syncer: g.Syncer, SyncRequest: q, actor: auth.ActorLocal, done: func(api.Applied) {}}
		r.record = func(_ context.Context, o outcome.Outcome) { records = append(records, o.Object) }
		g.must(r.sync(t.Context()))
		if *changes != wantChanges || len(records) != wantRecords || !slices.Contains(records, wantRecord) {
			t.Errorf("%d changes with the records %q, want %d with %d records", *changes, records, wantChanges, wantRecords)
		}
	}

	sync(ruleRequest("", "a", "b", "c"), 2, 6, "namespace/shop: protect shop/*:c*")
	g.wantRules("a* b* c*")
	sync(ruleRequest("*x", "c", "d"), 4, 8, "unprotect shop/*:c*, protect shop/*:c* except *x")
	g.wantRules("c**x d**x")
}

func TestAfterACrashEachStoredTagRuleIsAMember(t *testing.T) {
	for entries := range 12 {
		synctest.Test(t, func(t *testing.T) {
			g := newTestRegistry(t)
			g.countRuleChanges()
			central := ruleRequest("", "a", "b", "c")
			central.Documents = central.Documents[:3]
			g.crashAfter(entries, func() { _, _ = g.apply(central) }) // it fails unless the entries suffice

			_, err := g.apply(ruleRequest("", "d"))
			g.must(err)
			g.wantRules("d*")
		})
	}
}

func TestTheQuotasOfARequestAreOneChange(t *testing.T) {
	const count = 20
	entriesFor := func(kind, spec string) (int, *testRegistry) {
		g := newTestRegistry(t)
		var q api.SyncRequest
		for i := range count {
			q.Documents = append(q.Documents, testDocument(itemKey{kind, fmt.Sprint("o", i)}, spec, i))
		}
		_, err := g.apply(q)
		g.must(err)
		return g.entries, g
	}

	others, _ := entriesFor(resource.ZoneKind, `"link": {"bytesPerSecond": "1%dMi"}`)
	entries, g := entriesFor(resource.QuotaKind, `"namespace": "team%d", "hard": {"storage": "1Gi"}`)
	inForce, err := g.Meta.Quotas()
	g.must(err)
	if entries > others+1 || len(inForce) != count {
		t.Errorf("%d quotas are in force after %d entries; %d zones take %d", len(inForce), entries, count, others)
	}
}
