package auth

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"
	"time"

	"skerry.dev/skerry/appliance/lazy"
)

// Issuers are the OIDC issuers whose tokens the registry accepts. At most one of them has no name.
type Issuers []*OIDC

var issuerName = lazy.Regexp(`^[a-z0-9][a-z0-9-]{0,31}$`)

// checkNamed returns an error if c is not valid for an issuer with a name. at is its URL.
func (c OIDCConfig) checkNamed(at *url.URL) error {
	if !issuerName().MatchString(c.Name) {
		return fmt.Errorf("name %q: expected up to 32 lowercase letters, digits and hyphens, such as github", c.Name)
	}
	// An existing file for Buildkite can be like this, and must still load.
	if len(c.RequiredClaims) == 0 && ownerClaims(at) != nil && !strings.EqualFold(at.Hostname(), buildkiteHost) {
		return fmt.Errorf("anybody can get a token from %s: set required-claims to accept only your organization", at.Host)
	}
	return nil
}

// key identifies the issuer in URLs. With a colon, it is the prefix of a named issuer's users and groups. No account
// has a colon in its name, and no directory has a slash, so neither can be mistaken for them (ADR 126).
func (c OIDCConfig) key() string {
	if c.Name == "" {
		return serverOIDC
	}
	return serverOIDC + "/" + c.Name
}

// checkRequired returns an error unless each required claim has one of its accepted values. The error omits these
// values, because a stranger can read it.
func (c OIDCConfig) checkRequired(claims claimSet) error {
	for _, name := range slices.Sorted(maps.Keys(c.RequiredClaims)) {
		accepted := c.RequiredClaims[name]
		got := claimValues(claims.get(name))
		if got == nil && claims.omitsGroups(name) {
			return fmt.Errorf("the issuer has left out the required claim %q, because it is too long (group overage)", name)
		}
		if !slices.ContainsFunc(got, func(v string) bool { return slices.Contains(accepted, v) }) {
			return fmt.Errorf("claim %q is %.100q, which the required-claims of %s do not accept", name, got, c.key())
		}
	}
	return nil
}

// claimValues returns the strings in a claim. A number or a boolean is returned as the token spells it.
func claimValues(raw json.RawMessage) []string {
	var list []string
	var one string
	switch {
	case len(raw) == 0, json.Unmarshal(raw, &list) == nil:
		return list
	case json.Unmarshal(raw, &one) == nil:
		return []string{one}
	}
	return []string{string(raw)}
}

// With returns the issuers and o. It returns an error if o cannot be told apart from one of them.
func (all Issuers) With(o *OIDC) (Issuers, error) {
	for _, other := range all {
		if other.cfg.Name == o.cfg.Name {
			return nil, fmt.Errorf("two issuers have the name %q: rename one", o.cfg.Name)
		}
		if other.hasIssuerURL(o.cfg.Issuer) && other.cfg.Audience == o.cfg.Audience {
			return nil, fmt.Errorf("%s is configured twice with the audience %q: remove one, or use another audience",
				o.cfg.Issuer, o.cfg.Audience)
		}
	}
	return append(all, o), nil
}

// Claims reports whether a name has the form that one of the issuers gives to its users. It returns false for the users
// of an issuer whose names cannot be told from those of accounts.
func (all Issuers) Claims(name string) bool {
	return slices.ContainsFunc(all, func(o *OIDC) bool {
		return o.canName(name) && (o.cfg.UsernamePrefix != "" || o.cfg.UsernameClaim == "email")
	})
}

// CanName reports whether a user of one of the issuers can have this name.
func (all Issuers) CanName(name string) bool {
	return slices.ContainsFunc(all, func(o *OIDC) bool { return o.canName(name) })
}

func (o *OIDC) canName(name string) bool {
	if o.cfg.UsernamePrefix == "" && o.cfg.UsernameClaim == "email" {
		return strings.Contains(name, "@")
	}
	rest, is := strings.CutPrefix(FoldName(name), FoldName(o.cfg.UsernamePrefix))
	return is && rest != ""
}

// ofLogin returns the issuer behind a token of this registry, or nil if that issuer was removed.
func (all Issuers) ofLogin(c claims) (found *OIDC) {
	for _, o := range all {
		fits := o.canName(c.Subject) && (c.OIDC == "" || c.OIDC == o.id())
		if fits && (found == nil || o.cfg.Name != "") { // the prefix of a named issuer is only for its users
			found = o
		}
	}
	return found
}

// Names returns the name of each issuer, or its URL if it has no name.
func (all Issuers) Names() (names []string) {
	for _, o := range all {
		names = append(names, cmp.Or(o.cfg.Name, o.cfg.Issuer))
	}
	return names
}

// Failures returns, by issuer URL, why the last fetch of the keys has failed.
func (all Issuers) Failures() map[string]string {
	failures := map[string]string{}
	for _, o := range all {
		o.mu.Lock()
		if o.failed != nil {
			failures[o.cfg.Issuer] = fmt.Sprintf("%.500s", o.failed) // it can quote an entire error page
		}
		o.mu.Unlock()
	}
	return failures
}

// of returns the issuer that a token names, or nil. It verifies nothing. Among issuers with the same URL, the audience
// decides.
func (all Issuers) of(raw string) (found *OIDC) {
	if len(all) == 0 || !looksSigned(raw) {
		return nil
	}
	c := unverified(raw)
	for _, o := range all {
		if !o.hasIssuerURL(c.Issuer) {
			continue
		}
		if slices.Contains(claimValues(c.Audience), o.cfg.Audience) {
			return o
		}
		found = cmp.Or(found, o)
	}
	return found
}

// byKey returns the issuer of a [SignInServer], or nil.
func (all Issuers) byKey(key string) *OIDC {
	for _, o := range all {
		if o.cfg.key() == key {
			return o
		}
	}
	return nil
}

// verify checks a token with the issuer o, which may be nil, and returns its user. The issuer without a name may have
// no prefixes, so verify keeps it out of the names and groups of the others.
func (all Issuers) verify(ctx context.Context, o *OIDC, raw string, now func() time.Time) (oidcUser, error) {
	if o == nil {
		return oidcUser{}, fmt.Errorf("token is issued by %.200q, which is not a configured issuer", unverified(raw).Issuer)
	}
	u, err := o.verify(ctx, raw, now)
	if err != nil {
		return oidcUser{}, err
	}
	ofAnother := func(name string) bool {
		return slices.ContainsFunc(all, func(other *OIDC) bool {
			return other != o && other.cfg.Name != "" && strings.HasPrefix(name, other.cfg.UsernamePrefix)
		})
	}
	if ofAnother(u.name) {
		return oidcUser{}, fmt.Errorf("user %q: the name has the prefix of another issuer", u.name)
	}
	u.groups = slices.DeleteFunc(u.groups, ofAnother)
	return u, nil
}
