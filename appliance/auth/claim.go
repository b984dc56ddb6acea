package auth

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	"skerry.dev/skerry/appliance/api/outcome"
)

// overageShown is how long [Issuers.Overages] reports a token without groups.
const overageShown = 24 * time.Hour

// A claimSet is the payload of an issuer's token, or an object in it.
type claimSet map[string]json.RawMessage

// get returns a claim, or nil. A dot selects a member of an object, as in realm_access.roles. Names can also contain
// dots, so a claim with exactly this name comes first.
func (c claimSet) get(name string) json.RawMessage {
	if raw, ok := c[name]; ok {
		return raw
	}
	for i, letter := range name {
		var inner claimSet
		if letter != '.' || json.Unmarshal(c[name[:i]], &inner) != nil {
			continue
		}
		if raw := inner.get(name[i+1:]); raw != nil {
			return raw
		}
	}
	return nil
}

// omitsGroups reports whether the token marks its groups as left out. Entra ID does that above 200 groups,
// with a distributed claim of OpenID Connect, or with hasgroups in a token that travels in a URL.
func (c claimSet) omitsGroups(claim string) bool {
	return c.get("_claim_names."+claim) != nil || claim == "groups" && string(c["hasgroups"]) == "true"
}

// An Overage is a token from which the issuer has left out the groups, because they were too many.
type Overage struct {
	Issuer, User string
	at           time.Time
}

// reportMissingGroups explains why the user of a verified token has no groups, if the token lacks the groups claim.
func (o *OIDC) reportMissingGroups(ctx context.Context, c claimSet, name string, now time.Time) {
	claim := o.cfg.GroupsClaim
	switch {
	case claim == "" || c.get(claim) != nil:
	case c.omitsGroups(claim):
		outcome.Warn(ctx, fmt.Sprintf("the issuer has sent no groups for %s, because there are too many (group overage), "+
			"so roles of groups do not apply; ask an administrator", name))
		o.overage.Store(&Overage{o.cfg.Issuer, name, now})
		o.cfg.Log.WarnContext(ctx, "oidc group overage: the issuer omits the groups of a user who has too many",
			"issuer", o.cfg.Issuer, "name", name)
	case !o.lacked.Swap(true): // only once, because issuers also omit the claim for a user without groups
		o.cfg.Log.WarnContext(ctx, "oidc token lacks the groups claim", "issuer", o.cfg.Issuer, "name", name, "claim", claim)
	}
}

// Overages returns the last overage of each issuer, if this node has seen one within a day.
func (all Issuers) Overages(now time.Time) (found []Overage) {
	for _, o := range all {
		if last := o.overage.Load(); last != nil && now.Sub(last.at) < overageShown {
			found = append(found, *last)
		}
	}
	return found
}
