package teams

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/api/problem"
	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/appliance/objects"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

// A member is a caller who may push somewhere, but does not administer the registry. Each method checks the role before
// it reads anything, so that a hidden rule looks like an absent one.
type member struct {
	teams *Teams
	who   *auth.Principal
}

var _ api.RulesOperator = member{}

func (m member) reads(namespace string) bool {
	return resource.IsNamespace(namespace) && m.who.WorksIn(namespace)
}

func (m member) checkReads(namespace string) error {
	if !m.reads(namespace) {
		return fmt.Errorf("%w: %s may not see the rules of %.255q; this needs a role to pull and push in the entire "+
			"namespace", api.ErrForbidden, m.who, namespace)
	}
	return nil
}

// errAdminsOnly returns the refusal for all other kinds of objects.
func (m member) errAdminsOnly() error {
	return problem.CauseAdminsOnly.Mark(fmt.Errorf("%w: %s may not administer this registry", api.ErrForbidden, m.who))
}

// view returns the namespaces whose rules the member may read. If there are none, it returns [api.ErrForbidden],
// because an empty list would say that no rule applies.
func (m member) view() (view, error) {
	var names []string
	wildcard := false
	for _, p := range m.who.Permissions() {
		if !strings.Contains(p.On, "/") && m.who.WorksIn(p.On) {
			names = append(names, p.On)
			wildcard = wildcard || !resource.IsNamespace(p.On)
		}
	}
	if len(names) == 0 {
		return view{}, fmt.Errorf("%w: %s may not see rules; this needs a role to pull and push in an entire namespace",
			api.ErrForbidden, m.who)
	}
	if wildcard {
		used, err := m.teams.usedNamespaces()
		if err != nil {
			return view{}, err
		}
		names = append(names, used...)
	}
	slices.Sort(names)
	return view{namespaces: slices.DeleteFunc(slices.Compact(names), func(n string) bool { return !m.reads(n) })}, nil
}

// usedNamespaces returns the namespaces with a repository or a rule of their own, some of them several times.
func (t *Teams) usedNamespaces() ([]string, error) {
	names, rulesErr := namespacesWithRules(t.Meta.DB)
	repos, reposErr := t.Meta.RepositoriesUnder("")
	for _, repo := range repos {
		names = append(names, repo.Name.Namespace())
	}
	return names, errors.Join(rulesErr, reposErr)
}

// Rules implements [api.RulesOperator].
func (m member) Rules(_ context.Context, q api.RulesQuery) (rules api.Rules, err error) {
	v := view{namespaces: []string{q.Namespace}, repository: q.Repository}
	if q.Namespace == "" {
		v, err = m.view()
	} else {
		err = m.checkReads(q.Namespace)
	}
	if err != nil {
		return rules, err
	}
	return m.teams.rulesIn(v)
}

// TagRules implements [api.RulesOperator].
func (m member) TagRules(ctx context.Context, namespace string) ([]meta.TagRule, error) {
	if err := m.checkReads(namespace); err != nil {
		return nil, err
	}
	return m.teams.Admin().TagRules(ctx, namespace)
}

// Objects implements [api.RulesOperator].
func (m member) Objects(_ context.Context, kind string) ([][]byte, error) {
	return m.documents(kind, func(meta.Resource) bool { return true })
}

// Object implements [api.RulesOperator].
func (m member) Object(_ context.Context, kind, name string) ([]byte, error) {
	k, _ := resource.KindOf(kind)
	docs, err := m.documents(kind, func(r meta.Resource) bool { return k.FullName(r.Namespace, r.Name) == name })
	if err != nil {
		return nil, err
	}
	if len(docs) == 0 {
		return nil, fmt.Errorf("%w: there is no %s/%.300s", meta.ErrNotFound, k.Short, name)
	}
	return docs[0], nil
}

// documents returns those of the wanted objects that the member may see.
func (m member) documents(kind string, wanted func(meta.Resource) bool) (docs [][]byte, err error) {
	var visible []meta.Resource
	switch kind {
	case resource.RetentionKind:
		visible, err = m.policies()
	case resource.QuotaKind:
		visible, err = m.quotas()
	default:
		err = m.errAdminsOnly()
	}
	if err != nil {
		return nil, err
	}
	for _, r := range visible {
		if !wanted(r) {
			continue
		}
		doc, err := m.teams.Objects.WithStatus(r, objects.View{})
		if err != nil {
			return nil, fmt.Errorf("%s: %w", path.Join(r.Namespace, r.Name), err)
		}
		docs = append(docs, doc)
	}
	return docs, nil
}

// policies returns the policies of the member's namespaces, and the parts of the central ones that apply there.
func (m member) policies() (visible []meta.Resource, err error) {
	v, err := m.view()
	if err != nil {
		return nil, err
	}
	all, err := m.teams.policiesIn(v)
	for _, p := range all {
		r := p.Resource
		if r.Namespace != "" {
			visible = append(visible, r)
			continue
		}
		part, err := v.narrow(r)
		if err == nil {
			r.Doc, err = json.Marshal(part)
		}
		if err != nil {
			return nil, fmt.Errorf("%w: %s", api.ErrConflict, centralStopped)
		}
		if len(part.Spec.Rules) > 0 {
			visible = append(visible, r)
		}
	}
	return visible, err
}

// quotas returns the quotas whose usage counts only repositories in which the member works.
func (m member) quotas() ([]meta.Resource, error) {
	all, err := m.teams.Meta.Resources(resource.QuotaKind)
	return slices.DeleteFunc(all, func(r meta.Resource) bool {
		q, err := resource.ReadQuota(r.Doc)
		return err != nil || !m.who.WorksIn(cmp.Or(string(q.Repository), q.Namespace))
	}), err
}
