package agent

import (
	"context"
	"fmt"
	"slices"

	"skerry.dev/skerry/appliance/api/outcome"
	"skerry.dev/skerry/appliance/plain/human"
	"skerry.dev/skerry/appliance/sites"
	"skerry.dev/skerry/meta"
)

// immutableMax limits the leftovers that wait for the removal of a tag rule, because the ledger is one record. Further
// ones become ordinary images.
const immutableMax = 500

// protection returns a [*meta.ImmutableError] if a rule at the site protects a tag.
func (p *reconcilePass) protection(repo meta.RepoName, tag meta.Tag) error {
	for _, rule := range p.rules {
		if rule.Protects(repo, tag) {
			return &meta.ImmutableError{Repo: repo, Tag: tag, Rule: rule}
		}
	}
	return nil
}

// hasProtectedTag reports whether a rollout has given an image a tag that is immutable now.
func (p *reconcilePass) hasProtectedTag(ref sites.Ref) bool {
	tags, _ := p.Meta.TagsOn(ref.Repository, ref.Digest) // the removal reports the error
	return slices.ContainsFunc(tags, func(tag meta.Tag) bool {
		return p.protection(ref.Repository, tag) != nil &&
			p.ownsTag(sites.Image{Repository: ref.Repository, Tag: tag, Digest: ref.Digest})
	})
}

// immutableNotes returns one note for all leftovers with protected tags, because each release may add another.
func (p *reconcilePass) immutableNotes() []string {
	if len(p.immutable) == 0 {
		return nil
	}
	first := p.immutable[0]
	note := fmt.Sprintf("%s stays: %v", first, p.protection(first.Repository, first.Tag))
	if more := len(p.immutable) - 1; more > 0 {
		note += " (" + human.More(more) + ")"
	}
	return []string{note}
}

// WarnAboutRule warns the user if a new tag rule can conflict with the rollouts of this site. Any node may call it.
func (a *Agent) WarnAboutRule(ctx context.Context, rule meta.TagRule) {
	if a.Joined() && a.mayReceive(rule.Repositories) {
		outcome.Warn(ctx, "this registry is a site: rollouts leave protected tags in place, "+
			"and fail if they must move or withdraw one")
	}
}

// mayReceive reports whether a rollout has a repository that matches a pattern. It returns true if that is unknown.
func (a *Agent) mayReceive(pattern string) bool {
	l, err := a.ledger()
	if err != nil {
		return true
	}
	images, err := a.namedImages(l)
	if err != nil || len(images) == 0 {
		return true
	}
	return slices.ContainsFunc(images, func(i sites.Image) bool { return meta.MatchGlob(pattern, string(i.Repository)) })
}
