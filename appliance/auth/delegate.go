package auth

import (
	"encoding/base64"
	"strings"

	"skerry.dev/skerry/meta"
)

// schemeOwned begins the hash of a token that belongs to an account. The name of the account and the hash of the secret
// follow. Older programs refuse such a token, because they cannot limit it to the permissions of its owner.
const schemeOwned = "owned"

// Owned returns the hash to keep of a token that belongs to an account. The token never has more permissions than the
// account has when the token is used.
func Owned(hash, owner string) string {
	return schemeOwned + "$" + base64.RawStdEncoding.EncodeToString([]byte(owner)) + "$" + hash
}

// OwnerOf returns the account to which a token belongs. For a robot it returns "".
func OwnerOf(t meta.Token) string {
	owner, _ := cutOwner(t.Secret)
	return owner
}

// cutOwner returns the owner in the hash of a token, and the hash of its secret.
func cutOwner(hash string) (owner, secret string) {
	rest, owned := strings.CutPrefix(hash, schemeOwned+"$")
	b64, secret, ok := strings.Cut(rest, "$")
	name, err := base64.RawStdEncoding.DecodeString(b64)
	if !owned || !ok || err != nil {
		return "", hash
	}
	return string(name), secret
}

// boundTo returns the text to which the tokens that are issued to a robot are bound. For an owned token it differs from
// its hash. So an older program refuses these tokens, too.
func boundTo(t meta.Token) string {
	if OwnerOf(t) == "" {
		return t.Secret
	}
	return schemeOwned + " " + t.Secret
}

// robot returns the principal of a token. It returns nil for a token of a deleted account, also if there is a new
// account with the same name.
func (p *policy) robot(t meta.Token, method Method) *Principal {
	who := p.principal(meta.SubjectToken, t.Name, nil, method)
	who.Since = t.Created
	owner := OwnerOf(t)
	if owner == "" {
		return who
	}
	account, ok := p.accounts[owner]
	if !ok || t.Created.Before(account.Created) {
		return nil
	}
	who.grants = p.grantsOf([]subject{{meta.SubjectToken, t.Name}, {meta.SubjectGroup, GroupUnauthenticated}})
	who.owner = p.account(account, nil, method)
	return who
}

// IsUser reports whether the principal is a user who has logged in directly. Robots, and clients with a token that was
// issued for some repositories, are not.
func (p *Principal) IsUser() bool { return p.Kind == meta.SubjectUser && p.scope == nil }

// HasAccount reports whether the principal is a user with an account of this registry. Only the permissions of accounts
// are known without a login, because other users bring their groups with it.
func (p *Principal) HasAccount() bool { return p.IsUser() && p.Method == MethodPassword }

// Has reports whether the principal has all permissions of a role on a pattern.
func (p *Principal) Has(role, on string) bool { return p.over(on, roleActions(role)) }

// Delegates reports whether the principal may grant roles for a pattern, and create robots for it. It can only grant
// roles that it has.
func (p *Principal) Delegates(on string) bool { return p.IsUser() && p.over(on, Delegate) }

func (p *Principal) over(on string, actions Action) bool {
	for _, g := range p.grants {
		actions &^= g.over(on)
	}
	return actions == 0
}
