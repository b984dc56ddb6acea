package auth

import (
	"encoding/base64"
	"strings"

	"skerry.dev/skerry/meta"
)

// schemeOwned is the prefix of the stored hash of a token that belongs to an account. The name of the account and the
// hash of the secret follow.
const schemeOwned = "owned"

// Owned returns the hash to store for a token that belongs to the account owner. At each use, the token has at most the
// current permissions of that account.
func Owned(hash, owner string) string {
	return schemeOwned + "$" + base64.RawStdEncoding.EncodeToString([]byte(owner)) + "$" + hash
}

// OwnerOf returns the account to which a token belongs. For a robot it returns "".
func OwnerOf(t meta.Token) string {
	owner, _ := cutOwner(t.Secret)
	return owner
}

// cutOwner splits the stored hash of a token into the owner and the hash of the secret. For a robot, owner is "".
func cutOwner(hash string) (owner, secret string) {
	rest, owned := strings.CutPrefix(hash, schemeOwned+"$")
	b64, secret, ok := strings.Cut(rest, "$")
	name, err := base64.RawStdEncoding.DecodeString(b64)
	if !owned || !ok || err != nil {
		return "", hash
	}
	return string(name), secret
}

// boundTo returns the text whose fingerprint binds the tokens of /token to t. For a token of an account, the text
// differs from the stored hash. It must not change, because issued tokens have its fingerprint.
func boundTo(t meta.Token) string {
	if OwnerOf(t) == "" {
		return t.Secret
	}
	return schemeOwned + " " + t.Secret
}

// robot returns the principal of a token. It returns nil if the owner of the token is stopped or was deleted, even if a
// new account has the same name.
func (p *policy) robot(t meta.Token, method Method) *Principal {
	who := p.principal(meta.SubjectToken, t.Name, nil, method)
	who.Since = t.Created
	owner := OwnerOf(t)
	if owner == "" {
		return who
	}
	account, ok := p.accounts.get(owner)
	if !ok || t.Created.Before(account.Created) {
		return nil
	}
	who.grants = p.grantsOf([]subject{{meta.SubjectToken, t.Name}, {meta.SubjectGroup, GroupUnauthenticated}})
	if who.owner = p.account(account, nil, method); who.owner == nil {
		return nil
	}
	return who
}

// IsUser reports whether the principal is a user who has logged in directly. It returns false for robots, and for
// clients with a token that is limited to some repositories.
func (p *Principal) IsUser() bool { return p.Kind == meta.SubjectUser && p.scope == nil }

// HasAccount reports whether the principal is a user with an account of this registry. The registry knows the
// permissions of a user outside a login only for accounts, because the groups of other users come with each login.
func (p *Principal) HasAccount() bool { return p.IsUser() && p.Method == MethodPassword }

// Has reports whether the principal has all permissions of a role on a pattern.
func (p *Principal) Has(role, on string) bool { return RoleActions(role)&^p.over(on) == 0 }

// Delegates reports whether the principal may grant roles for a pattern, and create robots for it. The caller must also
// check with [Principal.Has] that the principal has each role that it grants.
func (p *Principal) Delegates(on string) bool { return p.IsUser() && p.over(on)&Delegate != 0 }

// over returns the actions that the roles of the principal allow on all repositories that a pattern matches.
func (p *Principal) over(on string) (actions Action) {
	for _, g := range p.grants {
		actions |= g.onPattern(on)
	}
	if p.owner != nil {
		actions &= p.owner.over(on)
	}
	return actions
}

// WorksIn reports whether Skerry's own roles let the principal pull and push in all repositories that a pattern
// matches. It returns false for clients with a token that is limited to some repositories.
func (p *Principal) WorksIn(on string) bool {
	return !p.Anonymous() && p.scope == nil && p.over(on)&(Pull|Push) == Pull|Push
}
