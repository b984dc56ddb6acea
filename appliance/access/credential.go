package access

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/meta"
)

// JoinTokens is the part of [api.ClusterOperator] for the tokens with which nodes join.
type JoinTokens interface {
	Invitations(ctx context.Context) ([]api.Invitation, error)
	RevokeInvitation(ctx context.Context, id, actor string) error
}

// A credential gives access to its holder, and can outlast the access of its creator.
type credential struct {
	kind    credentialKind
	name    string
	creator string    // an actor; "" if it is not recorded
	created time.Time // zero if it is not recorded
	owner   string    // of a personal token
	expired bool
}

type credentialKind int

const (
	accessToken credentialKind = iota
	joinToken
	siteToken
	password  // of another user
	adminRole // of another user or of a group
	adminUser // an account that was created as an administrator, or was edited to be one
	teamRules // of a namespace; they give no access, but continue to act for their creator
	credentialKinds
)

// A credentialList has all credentials whose creator matters.
type credentialList []credential

// listCredentials reads the credentials of all kinds.
func (o accountOperator) listCredentials(ctx context.Context) (all credentialList, err error) {
	stored, err := o.access.Meta.Access()
	if err != nil {
		return nil, fmt.Errorf("list tokens: %w", err)
	}
	now := o.access.Cluster.Clock.Latest()
	for _, t := range stored.Tokens {
		expired := !t.Expires.IsZero() && !now.Before(t.Expires)
		all = append(all, credential{accessToken, t.Name, t.Actor, t.Created, auth.OwnerOf(t), expired})
	}
	for _, b := range stored.Bindings {
		if b.Kind != meta.SubjectToken && auth.Administers(b) {
			name := strings.ToLower(string(b.Kind)) + " " + b.Subject
			all = append(all, credential{kind: adminRole, name: name, creator: b.Actor, created: b.Created})
		}
	}
	joins, err := o.access.JoinTokens().Invitations(ctx)
	if err != nil {
		return nil, fmt.Errorf("list join tokens: %w", err)
	}
	for _, j := range joins {
		all = append(all, credential{kind: joinToken, name: j.ID, creator: j.Actor, expired: j.Expired})
	}
	sites, err := o.access.SiteTokens()
	if err != nil {
		return nil, fmt.Errorf("list site tokens: %w", err)
	}
	for _, s := range sites {
		all = append(all, credential{kind: siteToken, name: s.Site, creator: s.Actor})
	}
	changed, changedErr := o.changedByOthers(stored.Accounts)
	rules, rulesErr := o.rulesOfMembers()
	return slices.Concat(all, changed, rules), errors.Join(changedErr, rulesErr)
}

// rulesOfMembers returns an entry for each member and each namespace in which the member has set rules.
func (o accountOperator) rulesOfMembers() (all credentialList, err error) {
	if o.access.RuleAuthors == nil {
		return nil, nil
	}
	authors, err := o.access.RuleAuthors()
	for _, namespace := range slices.Sorted(maps.Keys(authors)) {
		for _, actor := range authors[namespace] {
			all = append(all, credential{kind: teamRules, name: namespace, creator: actor})
		}
	}
	return all, err
}

// createdBy returns the credentials of the creators for which is returns true, and all that were created with these.
func (all credentialList) createdBy(is func(actor string) bool) (found credentialList) {
	reached := map[string]bool{} // the actors of the tokens that were found
	for grown := true; grown; {
		found, grown = nil, false
		for _, c := range all {
			if !is(c.creator) && !reached[c.creator] {
				continue
			}
			found = append(found, c)
			if actor := auth.TokenActor(c.name); c.kind == accessToken && !reached[actor] {
				reached[actor], grown = true, true
			}
		}
	}
	return found
}

// untraceable returns the credentials whose creator is not recorded, or was a token that no longer has that secret.
func (all credentialList) untraceable() credentialList {
	created := map[string]time.Time{}
	for _, c := range all {
		if c.kind == accessToken {
			created[auth.TokenActor(c.name)] = c.created
		}
	}
	return all.filter(func(c credential) bool {
		if _, byToken := auth.TokenOfActor(c.creator); !byToken {
			return c.creator == ""
		}
		since, exists := created[c.creator]
		return !exists || !c.created.IsZero() && c.created.Before(since)
	})
}

func (all credentialList) filter(keep func(credential) bool) credentialList {
	return slices.DeleteFunc(slices.Clone(all), func(c credential) bool { return !keep(c) })
}

func (all credentialList) without(other credentialList) credentialList {
	return all.filter(func(c credential) bool { return !slices.Contains(other, c) })
}

// describe returns sentences that name each credential that has not expired. They begin with creator.
func (all credentialList) describe(creator string) (sentences []string) {
	texts := [credentialKinds]struct{ did, remedy string }{
		accessToken: {"created tokens that keep their permissions", "To replace one, run skerry token renew NAME."},
		joinToken:   {"created join tokens that still admit nodes", "To revoke one, run skerry cluster token delete ID."},
		siteToken:   {"created unused site tokens for", "To replace one, run skerry site token SITE."},
		password:    {"set the passwords of", "To replace one, run skerry user passwd NAME."},
		adminRole:   {"granted cluster-admin to", "To review that, run skerry role list."},
		adminUser:   {"made these users administrators", "To review that, run skerry user list."},
		teamRules: {
			"set rules in namespaces whose rules remain in force",
			"To review them, run skerry retention list and skerry tag rules.",
		},
	}
	for kind, text := range texts {
		var names []string
		for _, c := range all {
			if c.kind == credentialKind(kind) && !c.expired {
				names = append(names, c.name)
			}
		}
		for _, list := range lists(names) {
			sentences = append(sentences, fmt.Sprintf("%s %s: %s. %s", creator, text.did, list, text.remedy))
		}
	}
	return sentences
}

// listBytes is the length at which a list of names continues in the next sentence, because clients shorten warnings.
const listBytes = 140

// lists joins names with commas, in as many lists as they need.
func lists(names []string) (all []string) {
	for _, name := range names {
		if last := len(all) - 1; last >= 0 && len(all[last])+len(name) < listBytes {
			all[last] += ", " + name
		} else {
			all = append(all, name)
		}
	}
	return all
}
