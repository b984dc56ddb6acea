package teams

import (
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/api/outcome"
	"skerry.dev/skerry/appliance/objects"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/meta/record"
)

// authorKind is the kind of the records that say that a member has set a rule in their namespace. They only serve the
// warning when that member leaves (I16). Their name is a hash of the actor, which can be long.
const authorKind record.Kind[author] = "TeamRuleAuthor"

type author struct {
	Actor string `json:"actor"`
}

// noteAuthor records that a member has set a rule. It only warns of a failure, because the rule is stored.
func (t *Teams) noteAuthor(ctx context.Context, team, actor string) {
	name := digest.FromString(actor).Encoded()
	if _, err := authorKind.Stored(t.Meta.DB, team, name); err == nil {
		return
	}
	ctx = context.WithoutCancel(ctx)
	if err := errors.Join(authorKind.Put(ctx, t.Meta, team, name, author{actor}), t.forgetAuthors(ctx)); err != nil {
		t.Log.WarnContext(ctx, "cannot record who set a rule", "namespace", team, "who", actor, "err", err)
		outcome.Warn(ctx, "the registry could not record who set the rule")
	}
}

// forgetAuthors deletes the records of namespaces that have no rules any more.
func (t *Teams) forgetAuthors(ctx context.Context) error {
	ruled, err := namespacesWithRules(t.Meta.DB)
	if err != nil {
		return err
	}
	return authorKind.Sweep(ctx, t.Meta, func(namespace, _ string) bool { return slices.Contains(ruled, namespace) })
}

// Authors returns the members who have set rules, for each namespace that still has rules.
func (t *Teams) Authors() (map[string][]string, error) {
	stored, err := authorKind.List(t.Meta.DB)
	if err != nil {
		return nil, err
	}
	ruled, err := namespacesWithRules(t.Meta.DB)
	actors := map[string][]string{}
	for _, r := range stored {
		a, err := authorKind.Decode(r)
		if err != nil {
			return nil, err
		}
		if slices.Contains(ruled, r.Namespace) {
			actors[r.Namespace] = append(actors[r.Namespace], a.Actor)
		}
	}
	return actors, err
}

// namespacesWithRules returns the namespaces that own a policy or a tag rule.
func namespacesWithRules(db *meta.DB) ([]string, error) {
	rules, rulesErr := objects.ReadTagRules(db)
	policies, policiesErr := db.Resources(resource.RetentionKind)
	owners := map[string]bool{}
	for _, rule := range rules.All() {
		owners[rule.Namespace] = true
	}
	for _, policy := range policies {
		owners[policy.Namespace] = true
	}
	delete(owners, "")
	return slices.Sorted(maps.Keys(owners)), errors.Join(rulesErr, policiesErr)
}
