package registry

import (
	"slices"

	"skerry.dev/skerry/appliance/admission"
	"skerry.dev/skerry/appliance/oci/naming"
	"skerry.dev/skerry/meta"
)

// This file applies the rules of another name to a repository that answers under that name (ADR 290).

// otherNames returns the names for which the repository of t stands in. For an ordinary pull, it allocates nothing.
func (t target) otherNames() (all []meta.RepoName) {
	if usual := naming.Usual(string(t.repo)); usual != "" {
		all = append(all, meta.RepoName(usual))
	}
	for _, o := range t.plain {
		if o.Path == t.repo {
			all = append(all, admission.VendorNames(o.Upstream, o.Path)...)
		}
	}
	return all
}

// gateFor returns the checker whose verdict a pull of m needs, or nil if it needs none.
func (h *frontHandler) gateFor(t target, m meta.Manifest) (*admission.Checker, error) {
	if m.Unpassed {
		return h.admission, nil
	}

	others := t.otherNames()
	if len(others) == 0 {
		return nil, nil //nolint:nilnil // the pull needs no verdict
	}
	if gated, err := h.admission.GatesAny(others); err != nil || !gated {
		return nil, err
	}
	return h.standIns, nil
}

// checkUsualTags returns a [*meta.ImmutableError] if a push to a rare spelling of a registry would change the image of
// a tag that is immutable under the usual spelling.
func (h *frontHandler) checkUsualTags(repo meta.RepoName, p manifestPush) error {
	usual := meta.RepoName(naming.Usual(string(repo)))
	if usual == "" {
		return nil
	}
	rules, err := h.meta.TagRules()
	if err != nil {
		return err
	}

	for _, tag := range p.tags {
		now, err := h.meta.ResolveTag(repo, tag)
		if meta.Absent(err) { // then pulls get the tag of the usual name
			now, err = h.meta.ResolveTag(usual, tag)
		}
		if meta.Absent(err) || err == nil && now.Digest == p.digest {
			continue
		}
		if err != nil {
			return err
		}

		protects := func(r meta.TagRule) bool { return r.Protects(usual, tag) && !r.Exempts(tag, now.Digest) }
		if at := slices.IndexFunc(rules, protects); at >= 0 {
			return &meta.ImmutableError{Repo: usual, Tag: tag, Rule: rules[at]}
		}
	}
	return nil
}
