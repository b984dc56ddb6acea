package auth

import (
	"slices"
	"strings"

	"skerry.dev/skerry/meta"
)

// GroupDisabled marks an account that an administrator has disabled (ADR 116).
const GroupDisabled = "system:disabled"

// Disabled reports whether an administrator has disabled an account.
func Disabled(a meta.Account) bool { return slices.Contains(a.Groups, GroupDisabled) }

// FoldName returns the spelling in which a disabled name without an account is stored. Letter case must not matter,
// because issuers and certificates do not always spell one address in the same way.
func FoldName(name string) string { return strings.ToLower(name) }

// errDisabled returns the error for a user who has proven a disabled name.
func errDisabled(name string) error {
	return &Refusal{Sentence: "the user is disabled in this registry", Reason: "the user " + name + " is disabled"}
}

// isDisabledName reports whether a name was disabled while it had no account (ADR 144).
func (p *policy) isDisabledName(name string) bool {
	g := p.grants[subject{meta.SubjectUser, FoldName(name)}]
	return g != nil && g.disabled
}

// rejects reports whether a login that does not act as an account must be rejected for its name.
func (p *policy) rejects(name string) bool {
	accounts := p.accounts.getIgnoringCase(name)
	if exact, is := p.accounts.get(name); is { // old accounts can differ only in letter case
		accounts = []meta.Account{exact}
	}
	return p.isDisabledName(name) || slices.ContainsFunc(accounts, func(a meta.Account) bool {
		m := p.member(a)
		return Disabled(a) || m != nil && m.Stopped != "" && slices.Contains(p.directories, m.Directory)
	})
}

// Marked reports whether a name was disabled while it had no account.
func (a *Authority) Marked(name string) (bool, error) {
	p, err := a.currentPolicy()
	if err != nil {
		return false, err
	}
	return p.isDisabledName(name), nil
}
