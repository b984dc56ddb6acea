package auth

import (
	"encoding/json"
	"slices"
	"strconv"
	"strings"
	"time"

	"skerry.dev/skerry/meta"
)

// schemeMember is the prefix of the secret of an account that belongs to a directory.
const schemeMember = "ldap$"

// A Member describes an account that belongs to a directory. It is stored in place of the hash of a password, and
// nothing in it is derived from a password (ADR 92).
type Member struct {
	Directory string `json:"directory"`
	ID        string `json:"id"` // of the entry in the directory
	// Nonce is random, so that the sessions of a deleted account do not fit a new account of the same entry.
	Nonce string `json:"nonce"`
	// Edits counts the changes by administrators. Each one changes the secret, so that a running check of the directory
	// cannot write back the earlier groups.
	Edits int `json:"edits,omitempty"`
	// Changed is the time of the last change of the password, as the directory writes it; "" if it is unknown.
	Changed string `json:"changed,omitempty"`
	// Stopped is the reason why the account cannot be used, such as "disabled"; "" if it can be used.
	Stopped string    `json:"stopped,omitempty"`
	Since   time.Time `json:"since,omitzero"` // when Stopped was set
	// Missing is set if the entry is not found, but the account is kept because most other entries are also missing.
	Missing bool `json:"missing,omitempty"`
}

// MemberOf returns the description of an account that belongs to a directory. It returns false for a local account.
func MemberOf(a meta.Account) (m Member, is bool) {
	text, is := strings.CutPrefix(a.Secret, schemeMember)
	if is && json.Unmarshal([]byte(text), &m) != nil {
		return Member{Stopped: "damaged"}, true
	}
	return m, is
}

func isMember(a meta.Account) bool { return strings.HasPrefix(a.Secret, schemeMember) }

// Secret returns the text to store as the secret of the account.
func (m Member) Secret() string {
	text, _ := json.Marshal(m) // fails only for a year after 9999; MemberOf then returns a stopped account
	return schemeMember + string(text)
}

// Binding returns the text to which logins, sessions and refresh tokens are bound. It changes with the password. It
// does not change while the account is stopped, so that they work again afterwards.
func (m Member) Binding() string {
	return schemeMember + m.Directory + "$" + m.Nonce + "$" + strconv.Quote(m.Changed)
}

// A parsedMember is a [Member] with its binding. It is immutable.
type parsedMember struct {
	Member
	binding string
}

// member returns the description of an account of p, or nil for a local account. It parses each description only once,
// because each request for a token needs it.
func (p *policy) member(a meta.Account) *parsedMember {
	if !isMember(a) {
		return nil
	}
	known, _ := p.members.Load(a.Name)
	parsed, is := known.(*parsedMember)
	if !is {
		m, _ := MemberOf(a)
		parsed = &parsedMember{m, m.Binding()}
		p.members.Store(a.Name, parsed)
	}
	return parsed
}

// bindingOf returns the text to which the tokens of /token are bound for an account of p.
func (p *policy) bindingOf(a meta.Account) string {
	if m := p.member(a); m != nil {
		return m.binding
	}
	return a.Secret
}

// DirectoryGroup returns the name of a group in a directory. It returns false if group, which is the name that a role
// or a login has, does not begin with the name of that directory and a colon.
func DirectoryGroup(directory, group string) (name string, is bool) {
	prefix, name, is := strings.Cut(group, ":")
	return name, is && strings.EqualFold(prefix, directory)
}

// withoutDirectoryGroups returns a copy of groups without the groups that only a directory may give. It keeps the
// groups of the directory own, which may be "".
func (p *policy) withoutDirectoryGroups(groups []string, own string) []string {
	return slices.DeleteFunc(slices.Clone(groups), func(group string) bool {
		return slices.ContainsFunc(p.directories, func(directory string) bool {
			_, is := DirectoryGroup(directory, group)
			return is && directory != own
		})
	})
}

// accountByName returns the account that a login with this name means. The letter case does not matter, unless the
// names of several accounts differ only in it. Then the exact name counts, or else the local account that sorts first.
func (p *policy) accountByName(name string) (meta.Account, bool) {
	if a, ok := p.accounts.get(name); ok && !isMember(a) {
		return a, true
	}
	all := p.accounts.getIgnoringCase(name)
	if len(all) == 0 {
		return meta.Account{}, false
	}
	local := slices.IndexFunc(all, func(a meta.Account) bool { return !isMember(a) })
	return all[max(local, 0)], true
}

// isLocal reports whether a local account has this name, in any letter case.
func (p *policy) isLocal(name string) bool {
	a, ok := p.accountByName(name)
	return ok && !isMember(a)
}
