package appliance

import (
	"context"
	"net/http"
	"sync"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/api/outcome"
	"skerry.dev/skerry/appliance/objects"
	"skerry.dev/skerry/appliance/teams"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

// openTeams opens the part that lets the members of a namespace see and change its rules.
func (a *Appliance) openTeams() {
	a.teams = teams.New(teams.Config{
		Log: a.log, Meta: a.meta, Objects: a.objects, Authority: a.access.Authority,
		Admin:   sync.OnceValue(func() api.RulesOperator { return a.operator() }),
		NextRun: a.gc.NextRetention, WarnOfSet: a.syncer.WarnOfDeclaredRules,
	})
	a.access.RuleAuthors = a.teams.Authors
}

func (o operator) RulesFor(r *http.Request) (api.RulesOperator, string, error) {
	return o.a.teams.For(r)
}

func (o operator) Rules(_ context.Context, q api.RulesQuery) (api.Rules, error) {
	return o.a.teams.Rules(q)
}

func (o operator) AllTagRules() ([]meta.TagRule, error) { return o.a.meta.TagRules() }

func (o operator) TagRules(_ context.Context, namespace string) ([]meta.TagRule, error) {
	rules, err := objects.ReadTagRules(o.a.meta.DB)
	return rules[namespace], err
}

func (o operator) SetTagRules(ctx context.Context, change api.TagRulesChange, actor string) error {
	before, err := o.a.objects.SetTagRules(ctx, change, actor, nil)
	if err != nil {
		return err
	}
	for _, rule := range objects.RulesWithout(change.Rules, before) {
		o.a.cache.WarnAboutRule(ctx, rule)
		o.a.sites.AsSite.WarnAboutRule(ctx, rule)
		if warning := resource.CheckBareName(o.a.meta.DB, rule.Repositories); warning != nil {
			outcome.Warn(ctx, warning.Error())
		}
	}
	return nil
}
