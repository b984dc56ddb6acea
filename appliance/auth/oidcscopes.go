package auth

import (
	"maps"
	"slices"
	"strings"

	"github.com/coreos/go-oidc/v3/oidc"
)

// The scopes that an issuer supports are not those that this client may request. Keycloak lists the scopes of its
// entire realm, and rejects a sign-in with one that the client lacks. Its error does not name that scope. So the
// registry requests only scopes that can matter, and repeats a rejected sign-in with fewer.

// invalidScope is the error code of RFC 6749 for a scope that the client may not request.
const invalidScope = "invalid_scope"

// scopes returns the scopes to request first, with openid at the front. An issuer need not list its scopes. Then it
// supports those that OpenID Connect defines.
func (cfg OIDCConfig) scopes(supported []string) []string {
	scopes := []string{oidc.ScopeOpenID}
	for _, scope := range []string{"profile", "email"} {
		if len(supported) == 0 || slices.Contains(supported, scope) {
			scopes = append(scopes, scope)
		}
	}
	claims := append(slices.Collect(maps.Keys(cfg.RequiredClaims)), cfg.GroupsClaim)
	if slices.Contains(supported, "groups") && slices.ContainsFunc(claims, mayNeedGroupsScope) {
		scopes = append(scopes, "groups")
	}
	return scopes
}

// mayNeedGroupsScope reports whether the scope groups may provide a claim. Administrators choose the names of such
// claims, so only Keycloak's roles are known to come from elsewhere.
func mayNeedGroupsScope(claim string) bool {
	root, _, _ := strings.Cut(claim, ".")
	return claim != "" && root != "realm_access" && root != "resource_access"
}

// scopesAfter returns the scopes to request after a number of rejections, or nil if no choice remains. Each bit of the
// number omits one scope, and the lowest bit the last one. So the first accepted choice has all that the client may
// request. For openid, email and groups:
//
//	0: openid email groups    1: openid email    2: openid groups    3: openid    4: nil
func scopesAfter(rejections int, all []string) (scopes []string) {
	for i, scope := range all {
		omitted := rejections>>(len(all)-1-i)&1 == 1
		if omitted && i == 0 {
			return nil
		}
		if !omitted {
			scopes = append(scopes, scope)
		}
	}
	return scopes
}
