package harbor

import (
	"fmt"
	"slices"
	"strings"

	"skerry.dev/skerry/appliance/oci/naming"
	"skerry.dev/skerry/meta"
)

// These are the decorations of selectors.
const (
	repoMatches  = "repoMatches"
	repoExcludes = "repoExcludes"
	tagMatches   = "matches"
	tagExcludes  = "excludes"
)

// selectors returns the two selectors of a rule. known is false if the rule has other selectors than Harbor's portal
// creates.
func (r rule) selectors() (repositories, tags selector, known bool) {
	if len(r.Scopes) != 1 || len(r.Scopes["repository"]) != 1 || len(r.Tags) != 1 {
		return repositories, tags, false
	}
	repositories, tags = r.Scopes["repository"][0], r.Tags[0]
	return repositories, tags, repositories.isOneOf(repoMatches, repoExcludes) && tags.isOneOf(tagMatches, tagExcludes)
}

func (s selector) isOneOf(decorations ...string) bool {
	return s.Kind == "doublestar" && slices.Contains(decorations, s.Decoration)
}

func (s selector) describe() string {
	if s.Decoration == repoExcludes || s.Decoration == tagExcludes {
		return fmt.Sprintf("except %q", s.Pattern)
	}
	return fmt.Sprintf("%q", s.Pattern)
}

func (r rule) describe() string {
	repositories, tags, known := r.selectors()
	if !known {
		return fmt.Sprintf("unknown selectors %q and %q", r.Scopes, r.Tags)
	}
	return "repositories " + repositories.describe() + ", tags " + tags.describe()
}

func enabledRules(all []rule) []rule {
	return slices.DeleteFunc(sortedBy(all, rule.describe), func(r rule) bool { return r.Disabled })
}

func (t *translator) writeTagRules(p project) {
	var all []meta.TagRule
	for _, r := range enabledRules(p.immutable) {
		repositories, tags, known := r.selectors()
		if !known {
			t.omit("immutability rule of %s with %s: all tags are protected instead", p.Name, r.describe())
			repositories, tags = selector{}, selector{}
		}
		rules, exact := tagRulesFor(p.Name, repositories, tags)
		all = append(all, rules...)
		if !exact {
			t.stricter("immutability rule of %s for %s: more tags are protected: %s",
				p.Name, r.describe(), describeTagRules(rules))
			t.warnOfLostExceptions(p, tags)
		} else if known {
			t.Exact++
		}
	}
	for _, r := range withDistinctPatterns(all) {
		spec := []string{fmt.Sprintf("repositories: [%q]", r.Repositories), field("tags", r.Tags)}
		if r.Except != "" {
			spec = append(spec, field("except", r.Except))
		}
		t.tagRules++
		t.objectIn(t.ownerOfRules(p), accessGroup, "TagRule", "", spec...)
	}
}

// describeTagRules names the tags that rules make immutable.
func describeTagRules(rules []meta.TagRule) string {
	var all []string
	for _, r := range rules {
		text := r.Repositories + ":" + r.Tags
		if r.Except != "" {
			text += " except " + r.Except
		}
		all = append(all, text)
	}
	return strings.Join(all, ", ")
}

// warnOfLostExceptions names the tags that a selector excludes, but that become immutable. Pipelines move such tags.
func (t *translator) warnOfLostExceptions(p project, tags selector) {
	_, except, exact := protectedTags(tags)
	if tags.Decoration != tagExcludes || exact {
		return
	}
	lost := expandBraces(tags.Pattern)
	if lost == nil {
		lost = []string{tags.Pattern}
	}
	lost = slices.DeleteFunc(lost, func(pattern string) bool {
		return slices.Equal(convertPattern(pattern).globs, []string{except})
	})
	t.warn(fmt.Sprintf("of Harbor's exceptions %q in %s, the tags %q become immutable, because a TagRule has only one "+
		"simple exception; if pipelines move these tags, narrow the rule, for example to v*", tags.Pattern, p.Name, lost))
}

// tagRulesFor returns rules that protect at least the selected tags.
func tagRulesFor(project string, repositories, tags selector) (all []meta.TagRule, exact bool) {
	places := convertPattern(repositories.Pattern)
	if repositories.Decoration == repoExcludes {
		places = unknownPattern()
	}
	globs, except, exact := protectedTags(tags)
	for _, place := range places.globs {
		for _, glob := range globs {
			r := meta.TagRule{Repositories: project + "/" + place, Tags: glob, Except: except}
			if naming.CheckTagRule(r.Repositories, r.Tags, r.Except) == nil { // otherwise it can match nothing
				all = append(all, r)
			}
		}
	}
	return all, exact && !places.wider && !places.crossesSlash
}

// protectedTags returns the patterns for a selector. Unlike the globs, the exception must not match more than Harbor's.
func protectedTags(tags selector) (globs []string, except string, exact bool) {
	s := convertPattern(tags.Pattern)
	globs = slices.DeleteFunc(s.globs, func(g string) bool { return naming.CheckTags(g) != nil })
	exact = !s.wider
	if tags.Decoration == tagExcludes {
		if exact && len(globs) > 0 {
			except = globs[0]
		}
		exact = exact && len(globs) <= 1
		globs = []string{"*"}
	}
	// Skerry lets the tags of signatures move unless a rule names them. Harbor treats them as any other tag.
	signature := "sha256-" + strings.Repeat("0123456789abcdef", 4) + ".sig"
	if slices.ContainsFunc(globs, func(g string) bool { return meta.MatchGlob(g, signature) }) {
		globs = append(globs, "sha256-*")
	}
	return globs, except, exact
}

// withDistinctPatterns drops duplicates. A rule replaces one that differs only in its exception, so the function adds
// stars to such a rule. Its tags end with a star already, as in all rules with an exception.
func withDistinctPatterns(rules []meta.TagRule) (all []meta.TagRule) {
	seen := map[meta.TagRule]bool{}
	taken := map[[2]string]bool{}
	for _, r := range rules {
		if seen[r] {
			continue
		}
		seen[r] = true
		for taken[[2]string{r.Repositories, r.Tags}] {
			r.Tags += "*"
		}
		taken[[2]string{r.Repositories, r.Tags}] = true
		all = append(all, r)
	}
	return all
}
