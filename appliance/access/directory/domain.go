package directory

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/appliance/auth/ldap"
)

// A domainMatch says how well the domain in DOMAIN\name fits a directory. Only the directories with the best fit get
// the login.
type domainMatch int

const (
	excluded     domainMatch = iota // spec.domains lists other domains
	tolerated                       // the domain is not known to be the directory's, but users may be used to typing it
	undiscovered                    // the directory has not reported its domain yet
	similar                         // the object's name, or the first label of a DNS name
	exact
)

// selectByDomain returns the directories that may get the password for a name (ADR 117). It returns an [*auth.Refusal]
// if there is none, and [auth.ErrUnavailable] if the domain may belong to an unreachable directory.
func selectByDomain(ctx context.Context, all []*provider, name string) (selected []*provider, err error) {
	domain, _, qualified := strings.Cut(name, `\`)
	if !qualified || len(all) == 1 && len(all[0].spec.Domains) == 0 {
		return all, nil
	}
	best := excluded
	for _, p := range all {
		switch f := p.matchDomain(ctx, domain); {
		case f > best:
			best, selected = f, []*provider{p}
		case f == best:
			selected = append(selected, p)
		}
	}
	switch best {
	case excluded:
		return nil, &auth.Refusal{
			Sentence: "unknown domain; correct it, or log in without a domain",
			Reason:   fmt.Sprintf("no directory has the domain %q in spec.domains", domain),
		}
	case undiscovered:
		return nil, selected[0].unavailable()
	default:
		return selected, nil
	}
}

func (p *provider) matchDomain(ctx context.Context, domain string) domainMatch {
	names, complete := p.domains(ctx)
	is := func(name string) bool { return strings.EqualFold(name, domain) }
	startsWith := func(name string) bool {
		label, _, _ := strings.Cut(name, ".")
		return is(label)
	}
	switch {
	case slices.ContainsFunc(names, is):
		return exact
	case is(p.spec.Name), slices.ContainsFunc(names, startsWith):
		return similar
	case len(p.spec.Domains) > 0:
		return excluded
	case !complete:
		return undiscovered
	}
	return tolerated
}

// domains is [ldap.Client.Domains], but connects if the directory has not been tried yet.
func (p *provider) domains(ctx context.Context) (names []string, complete bool) {
	if p.client == nil {
		return p.spec.Domains, false
	}
	if _, complete := p.client.Domains(); !complete && !p.isUnreachable() && ctx.Err() == nil {
		if err := p.client.Do(ctx, func(*ldap.Session) error { return nil }); err != nil {
			_ = p.recordFailure(ctx, err) // the login may be for another directory
		}
	}
	return p.client.Domains()
}
