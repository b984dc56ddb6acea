package centre

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"slices"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/lru"
	"skerry.dev/skerry/appliance/sites"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/meta/record"
)

// A scope has the repositories that a site was ever sent. The site gets only their withdrawals. A login names its scope
// by digest, so that thousands of sites share one record.
type scope map[meta.RepoName]bool

const (
	scopeKind record.Kind[[]meta.RepoName] = "SiteScope" // sorted; by the digest of its JSON

	// These scopes have no record.
	emptyScope = "none"
	fullScope  = "" // of a site that an earlier release has enrolled, and has sent all withdrawals
)

// scopeCache caches what the syncs and the table would otherwise compute for each site. The values are immutable.
type scopeCache struct {
	parsed      lru.Cache[string, scope]
	withdrawals lru.Cache[[2]string, scopedWithdrawals] // by scope and digest of all withdrawals
}

type scopedWithdrawals struct {
	list   []api.Withdrawal
	digest digest.Digest // "" for an empty list
}

func newScopeCache() scopeCache {
	const parsedMax, toldMax = 64, 1024
	return scopeCache{lru.New[string, scope](parsedMax), lru.New[[2]string, scopedWithdrawals](toldMax)}
}

// scope returns a scope other than fullScope. The caller must not change the result.
func (c *Centre) scope(name string) (scope, error) {
	if s, known := c.scopes.parsed.Get(name); known || name == emptyScope {
		return s, nil
	}
	repos, err := scopeKind.Get(c.Meta.DB, "", name)
	if err != nil {
		return nil, err
	}
	s := make(scope, len(repos))
	for _, repo := range repos {
		s[repo] = true
	}
	c.scopes.parsed.Add(name, s)
	return s, nil
}

// narrow returns a view that has only the withdrawals of a scope. After an error it returns v.
func (c *Centre) narrow(v *rolloutView, name string) (*rolloutView, error) {
	if name == fullScope || len(v.withdrawals) == 0 {
		return v, nil
	}
	key := [2]string{name, string(v.withdrawn)}
	told, known := c.scopes.withdrawals.Get(key)
	if !known {
		s, err := c.scope(name)
		if err != nil {
			return v, err
		}
		for _, w := range v.withdrawals {
			if s[w.Repository] {
				told.list = append(told.list, w)
			}
		}
		doc, err := json.Marshal(told.list)
		if err != nil {
			return v, err
		}
		if len(told.list) > 0 {
			told.digest = digest.FromBytes(doc)
		}
		c.scopes.withdrawals.Add(key, told)
	}
	narrowed := *v
	narrowed.withdrawals, narrowed.withdrawn = told.list, told.digest
	return &narrowed, nil
}

// viewFor returns the view from which a site gets its state. It first saves new repositories in the site's scope. The
// caller must not hold c.changing.
func (c *Centre) viewFor(ctx context.Context, s *site) (*rolloutView, error) {
	v, err := c.view()
	if err != nil {
		return nil, err
	}
	l, wider, err := c.widerScope(v, s)
	if wider != nil || errors.Is(err, meta.ErrNotFound) { // another sync of the site may have replaced the scope
		l, err = c.widen(ctx, v, s)
	}
	if err != nil {
		return nil, err
	}
	return c.narrow(v, l.Scope)
}

// widen saves the scope that a site needs now, and returns its login.
func (c *Centre) widen(ctx context.Context, v *rolloutView, s *site) (login, error) {
	c.changing.Lock()
	defer c.changing.Unlock()
	l, wider, err := c.widerScope(v, s)
	if wider == nil {
		return l, err
	}
	doc, err := json.Marshal(wider)
	if err != nil {
		return l, err
	}
	l.UID = s.uid
	l.Scope = digest.FromBytes(doc).String()
	if _, err = scopeKind.Stored(c.Meta.DB, "", l.Scope); errors.Is(err, meta.ErrNotFound) {
		err = scopeKind.PutCompressed(ctx, c.Meta, "", l.Scope, wider)
	}
	if err != nil {
		return l, err
	}
	return l, loginKind.PutCompressed(ctx, c.Meta, "", s.name, l)
}

// widerScope returns the login of a site. If its scope must grow, wider has all repositories of the new one.
func (c *Centre) widerScope(v *rolloutView, s *site) (l login, wider []meta.RepoName, err error) {
	if l, err = c.login(s); err != nil || l.Scope == fullScope {
		return l, nil, err
	}
	has, err := c.scope(l.Scope)
	if err != nil {
		return l, nil, err
	}
	needs := scope{}
	if last := c.lastContact(s, l.SecretHash); last != nil {
		c.addReported(needs, v, &last.Report)
	}
	for _, r := range v.of(s) {
		maps.Copy(needs, r.repos)
	}
	maps.Copy(needs, has)
	if len(needs) == len(has) {
		return l, nil, nil
	}
	return l, slices.Sorted(maps.Keys(needs)), nil
}

// addReported adds the repositories of which a report proves that the site knows them. The scope can lack them after a
// restore, or after a node of an earlier release has led.
func (c *Centre) addReported(to scope, v *rolloutView, r *sites.Report) {
	for _, w := range r.Withdrawals {
		same := func(o api.Withdrawal) bool { return o.Repository == w.Repository && o.Digest == w.Digest }
		if slices.ContainsFunc(v.withdrawals, same) {
			to[w.Repository] = true
		}
	}
	for _, got := range r.Rollouts {
		if o := v.rollout(got.Name); o != nil && o.told.Revision == got.Revision {
			maps.Copy(to, o.repos)
			continue
		}
		images, _ := c.revisions.Images(got.Revision, "") // an unknown revision proves nothing
		for _, i := range images {
			to[i.Repository] = true
		}
	}
}

// sweepScopes deletes the scopes that no login names. The caller must hold c.changing.
func (c *Centre) sweepScopes(ctx context.Context) error {
	all, err := c.list()
	if err != nil {
		return err
	}
	used := map[string]bool{}
	for _, l := range all.logins {
		used[l.value.Scope] = true
	}
	return scopeKind.Sweep(ctx, c.Meta, func(_, name string) bool { return used[name] })
}
