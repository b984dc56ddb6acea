package console

import (
	"cmp"
	"slices"
	"strings"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/meta"
)

// RuleFields returns the fields of the form for a new rule that protects tags.
func (p repositoryPage) RuleFields() []textField {
	return []textField{
		{"tags", "Tags", "", "A tag or a pattern, for example v*", true},
		{"except", "Except", "", "For example *-rc*", false},
	}
}

// rulesOf returns the tag rules that apply to a repository.
func (v *visit) rulesOf(repo meta.RepoName) ([]meta.TagRule, error) {
	all, err := v.Operator.TagRules(v.r.Context())
	return slices.DeleteFunc(all, func(r meta.TagRule) bool { return !meta.MatchGlob(r.Repositories, string(repo)) }), err
}

// Protected reports whether a rule protects a tag.
func (p repositoryPage) Protected(tag meta.Tag) bool { return protects(p.Rules, p.Name, tag) }

// Protection returns the label of a protected tag.
func (imagePage) Protection() label { return label{"", "lock", "Protected"} }

func protects(rules []meta.TagRule, repo meta.RepoName, tag meta.Tag) bool {
	return tag != "" && slices.ContainsFunc(rules, func(r meta.TagRule) bool { return r.Protects(repo, tag) })
}

// protect adds rules that protect the selected tags, or the tags that match a pattern.
func (v *visit) protect(repo meta.RepoName) error {
	if !v.viewer.Admin {
		return cmp.Or(v.permitted(auth.Delete, repo), api.ErrForbidden)
	}
	form := v.r.PostForm
	tags := form["tag"]
	if pattern := strings.TrimSpace(form.Get("tags")); pattern != "" {
		tags = append(tags, pattern)
	}
	if len(tags) == 0 {
		return v.done(v.returnURL(), result{Sign: "warn", Title: "No tag was selected."})
	}
	err := v.control().ChangeTagRules(v.r.Context(), func(rules []meta.TagRule) ([]meta.TagRule, error) {
		for _, tag := range tags {
			rule := meta.TagRule{Repositories: string(repo), Tags: tag, Except: strings.TrimSpace(form.Get("except"))}
			if !slices.Contains(rules, rule) {
				rules = append(rules, rule)
			}
		}
		return rules, nil
	})
	if err != nil {
		m, ok := mistakeOf(err)
		if !ok {
			return err
		}
		return v.done(v.returnURL(), result{Sign: "warn", Title: "Nothing was protected.", Lines: []string{m.Error}})
	}
	return v.done(v.returnURL(), result{Sign: "ok", Title: "Nobody can change or delete " + listing(tags) + " now."})
}

// unprotect removes a rule, which may apply to other repositories, too.
func (v *visit) unprotect(repo meta.RepoName) error {
	if !v.viewer.Admin {
		return cmp.Or(v.permitted(auth.Delete, repo), api.ErrForbidden)
	}
	form := v.r.PostForm
	old := meta.TagRule{Repositories: form.Get("repositories"), Tags: form.Get("tags"), Except: form.Get("except")}
	found := false
	err := v.control().ChangeTagRules(v.r.Context(), func(rules []meta.TagRule) ([]meta.TagRule, error) {
		at := slices.Index(rules, old)
		if found = at >= 0; found {
			rules = slices.Delete(rules, at, at+1)
		}
		return rules, nil
	})
	if err != nil {
		return err
	}
	if !found {
		return v.done(v.returnURL(), result{Sign: "warn", Title: "This rule was already removed."})
	}
	title := "Users with push permission can change " + old.Tags + " in " + old.Repositories + " again."
	return v.done(v.returnURL(), result{Sign: "ok", Title: title})
}
