package edit

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"skerry.dev/skerry/appliance/admission"
	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/plain/human"
	"skerry.dev/skerry/appliance/registry/deletion"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

// A candidate is a tag that a rule matches.
type candidate struct {
	api.RetainedTag
	push   meta.LastPush
	image  time.Time // the last push of its image, by any name
	pulled time.Time // zero if there was none, or if the rule does not ask
	class  admission.Class
}

// applyRules applies the rules to the tags of a repository. The decisions of the results are parts of all.
func (n *retentionRun) applyRules(
	ctx context.Context, p *deletion.Plan, pushes map[meta.Tag]meta.LastPush, rules []resource.RetentionRule,
) (all []api.RetainedTag, results []ruleResult, err error) {
	by, err := n.candidates(p, pushes, rules)
	if err != nil {
		return nil, nil, err
	}
	mirrored, err := n.Keep.Mirrors.Selected(p.Repo, maps.Keys(pushes))
	if err != nil {
		return nil, nil, err
	}
	// The time is read after the tags, so that no tag looks older if the time is set back in between.
	n.now, n.clock, n.wrong = n.timeOfAges(), n.Meta.Clock(), n.ClockWrong()
	n.pulls = n.Keep.PullClock(n.Now(), n.now, n.wrong)
	all = make([]api.RetainedTag, 0, len(pushes)) // it must never grow, because the results point into it
	for at, tags := range by {
		counted, err := n.amongNewest(ctx, tags, rules[at].Newest)
		if err != nil {
			return nil, nil, err
		}
		kept := maps.Clone(counted)
		for t := range mirrored {
			kept[t] = keptReason{text: "a mirror selects the tag; to keep fewer, set newest in spec.mirror of the upstream"}
		}
		all = append(all, n.apply(rules[at], tags, kept)...)
		results = append(results, ruleResult{rules[at], tags, all[len(all)-len(tags):], counted})
	}
	return all, results, nil
}

// candidates returns the tags of a repository for each rule.
func (n *retentionRun) candidates(
	p *deletion.Plan, pushes map[meta.Tag]meta.LastPush, rules []resource.RetentionRule,
) ([][]candidate, error) {
	by := make([][]candidate, len(rules))
	pullsOf := n.Meta.PullsIn(p.Repo)
	for _, i := range p.Items {
		for _, t := range i.Tags {
			at := slices.IndexFunc(rules, func(r resource.RetentionRule) bool { return r.Tag(string(t)) })
			if at < 0 || p.Attached(i, t) || pushes[t].Digest != i.Digest {
				continue // a signature stays with its image, and a tag that changes now is new
			}
			c := candidate{
				push: pushes[t], image: i.Put,
				Repository: p.Repo,
				Tag:        t,
				Digest:     i.Digest,
				Rule:       rules[at].Name,
			}
			if err := n.classify(&c); err != nil {
				return nil, err
			}
			if rules[at].Pulled > 0 {
				pulls, err := pullsOf(t, i.Digest)
				if err != nil {
					return nil, err
				}
				c.pulled = pulls.Last
			}
			by[at] = append(by[at], c)
		}
	}
	return by, nil
}

// apply decides about the tags of one rule. kept has the reasons for the newest tags and for mirrored tags.
func (n *retentionRun) apply(
	rule resource.RetentionRule, tags []candidate, kept keptTags,
) []api.RetainedTag {
	within := max(rule.Within, rule.Pulled)
	all := make([]api.RetainedTag, len(tags))
	whyDeleted := deletionReason(rule)
	for i, c := range tags {
		switch {
		case rule.KeepsAll():
			c.Reason = cmp.Or(rule.Mistake, "the rule keeps all tags that it matches")
		case c.push.Restored:
			c.Reason = "the tag was restored"
		case kept[c.Tag].text != "":
			c.Reason, c.Estimated = kept[c.Tag].text, kept[c.Tag].estimated
		case within > 0 && n.wrong != nil:
			c.Reason = n.wrong.Error()
		case n.young(c.push.Time, rule.Within):
			c.Reason = "pushed within " + human.Duration(rule.Within)
		case n.recent(c.push.Time, rule.Pulled):
			c.Reason = "pushed within " + human.Duration(rule.Pulled)
		case n.young(c.image, rule.Within), n.recent(c.image, rule.Pulled):
			c.Reason = "its image was pushed again within " + human.Duration(within)
		case n.recent(c.pulled, rule.Pulled):
			c.Reason = "pulled within " + human.Duration(rule.Pulled)
		case rule.Pulled > 0 && n.since.IsZero():
			c.Reason = "the registry does not count pulls yet"
		case n.recent(n.since, rule.Pulled):
			c.Reason = fmt.Sprintf("pulls are counted since %s, not for %s yet",
				n.since.UTC().Format(time.DateOnly), human.Duration(rule.Pulled))
		case n.suspends(rule):
			c.Reason = "the policy is suspended"
		case rule.Suspend: // only in a preview
			c.Delete, c.Suspended, c.Reason = true, true, whyDeleted
		default:
			c.Delete, c.Reason = true, whyDeleted
		}
		all[i] = c.RetainedTag
	}
	return all
}

// young reports whether t is less than age ago. Nothing is young for the age 0.
func (n *retentionRun) young(t time.Time, age time.Duration) bool {
	return age > 0 && t.After(n.clock.Before(n.now, age))
}

// recent is young for a period in which machines could have pulled, so without the time in which the registry was off.
func (n *retentionRun) recent(t time.Time, age time.Duration) bool {
	return age > 0 && t.After(n.pulls.Before(age))
}

// deletionReason returns the reason for a deletion.
func deletionReason(r resource.RetentionRule) string {
	var all []string
	if r.Newest > 0 {
		all = append(all, fmt.Sprintf("not among the newest %d", r.Newest))
	}
	if r.Within > 0 {
		all = append(all, "not pushed within "+human.Duration(r.Within))
	}
	if r.Pulled > 0 {
		all = append(all, "not pulled within "+human.Duration(r.Pulled))
	}
	return strings.Join(all, ", ")
}
