package revocations

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/meta"
)

// A Change is one difference between a snapshot and the restored registry.
type Change struct {
	Kind   string `json:"kind"` // user, group, token or block
	Name   string `json:"name"`
	Change string `json:"change"` // for people
}

// A revoker takes from the access of a snapshot whatever is no longer in force.
type revoker struct {
	meta.Access
	key []byte

	changes    []Change
	deleted    map[meta.Grantee]bool
	noPassword map[string]bool // the users whose present password is unknown
}

func newRevoker(snapshot meta.Access, key []byte) *revoker {
	return &revoker{Access: snapshot, key: key, deleted: map[meta.Grantee]bool{}, noPassword: map[string]bool{}}
}

func (r *revoker) note(kind meta.SubjectKind, name, format string, args ...any) {
	r.changes = append(r.changes, Change{strings.ToLower(string(kind)), name, fmt.Sprintf(format, args...)})
}

func (r *revoker) noteDeleted(kind meta.SubjectKind, name string) {
	r.deleted[meta.Grantee{Kind: kind, Name: name}] = true
	r.note(kind, name, "deleted")
}

// revoke leaves the access that present also has.
func (r *revoker) revoke(present inForce) {
	var accounts []meta.Account
	for _, a := range r.Accounts {
		if now, exists := present.Accounts[a.Name]; exists {
			accounts = append(accounts, r.withPresentRights(r.withPresentPassword(a, now), now))
		} else {
			r.noteDeleted(meta.SubjectUser, a.Name)
		}
	}

	var tokens []meta.Token
	for _, t := range r.Tokens {
		if now, exists := present.Tokens[t.Name]; exists {
			tokens = append(tokens, r.withPresentSecret(t, now))
		} else {
			r.noteDeleted(meta.SubjectToken, t.Name)
		}
	}

	bindings := slices.Concat(r.remainingBindings(present), r.newMarks(present.Roles))
	r.Access = meta.Access{Accounts: accounts, Tokens: tokens, Bindings: bindings}
}

// withPresentPassword replaces a password that was changed.
func (r *revoker) withPresentPassword(a meta.Account, now login) meta.Account {
	a.Created = now.Created // otherwise the tokens of a deleted user would return with a new user of that name
	if auth.Fingerprint(r.key, a.Secret) == now.Fingerprint {
		return a
	}

	a.Secret = now.Hash
	switch _, ofDirectory := auth.MemberOf(a); {
	case ofDirectory: // the secret is only the state of the directory's entry
	case now.Hash != "":
		r.note(meta.SubjectUser, a.Name, "has the newer password")
	default:
		_, a.Secret = auth.NewSecret()
		r.noPassword[a.Name] = true
		r.note(meta.SubjectUser, a.Name, "needs a new password: %s", plain.Command("skerry", "user", "passwd", a.Name))
	}
	return a
}

// withPresentRights applies a demotion, a disabling and the removals from groups.
func (r *revoker) withPresentRights(a meta.Account, now login) meta.Account {
	if a.Admin && !now.Admin {
		a.Admin = false
		r.note(meta.SubjectUser, a.Name, "is no administrator")
	}

	var groups []string
	for _, group := range a.Groups {
		if group == auth.GroupDisabled || slices.Contains(now.Groups, group) {
			groups = append(groups, group)
		} else {
			r.note(meta.SubjectUser, a.Name, "is not in the group %s", group)
		}
	}
	a.Groups = groups

	if slices.Contains(now.Groups, auth.GroupDisabled) && !auth.Disabled(a) {
		a.Groups = append(a.Groups, auth.GroupDisabled)
		r.note(meta.SubjectUser, a.Name, "disabled")
	}
	return a
}

// withPresentSecret applies a renewal, or an earlier end.
func (r *revoker) withPresentSecret(t meta.Token, now login) meta.Token {
	renewed := auth.Fingerprint(r.key, t.Secret) != now.Fingerprint
	switch {
	case renewed && now.Hash != "":
		t.Secret, t.Created, t.Expires = now.Hash, now.Created, now.Expires
		r.note(meta.SubjectToken, t.Name, "has the newer secret")
	case renewed:
		t.Secret = auth.WithoutSecret(t)
		r.note(meta.SubjectToken, t.Name, "needs a new secret: %s", plain.Command("skerry", "token", "renew", t.Name))
	case endsBefore(now.Expires, t.Expires):
		t.Expires = now.Expires
		r.note(meta.SubjectToken, t.Name, "expires earlier")
	}
	return t
}

// endsBefore compares the ends of two tokens. The zero time means never.
func endsBefore(a, b time.Time) bool {
	if a.IsZero() {
		return false
	}
	return b.IsZero() || a.Before(b)
}

// remainingBindings returns the parts of the snapshot's bindings that present roles cover.
func (r *revoker) remainingBindings(present inForce) (remaining []meta.Binding) {
	rolesOf := r.coveringRoles(present)
	inForce := setOf(present.Roles)
	for _, b := range r.Bindings {
		subject := meta.Grantee{Kind: b.Kind, Name: b.Subject}
		if b.Disables() || inForce[roleOf(b)] {
			remaining = append(remaining, b)
			continue
		}

		parts := commonParts(b, rolesOf[subject])
		if slices.Contains(parts, b) {
			remaining = append(remaining, b)
			continue
		}

		remaining = append(remaining, parts...)
		if !r.deleted[subject] {
			r.note(b.Kind, b.Subject, "loses %s on %s%s", b.Role, b.On, describeKept(parts))
		}
	}
	return remaining
}

// coveringRoles returns the present roles of each subject. A user also has the roles that a group gives only now,
// because the restore adds neither the role nor the member.
func (r *revoker) coveringRoles(present inForce) map[meta.Grantee][]role {
	rolesOf := map[meta.Grantee][]role{}
	for _, now := range present.Roles {
		subject := meta.Grantee{Kind: now.Kind, Name: now.Subject}
		rolesOf[subject] = append(rolesOf[subject], now)
	}

	stored := r.storedRoles()
	for _, a := range r.Accounts {
		user := meta.Grantee{Kind: meta.SubjectUser, Name: a.Name}
		for _, group := range present.Accounts[a.Name].Groups {
			for _, ofGroup := range rolesOf[meta.Grantee{Kind: meta.SubjectGroup, Name: group}] {
				if !stored[ofGroup] || !slices.Contains(a.Groups, group) {
					rolesOf[user] = append(rolesOf[user], ofGroup)
				}
			}
		}
	}
	return rolesOf
}

func (r *revoker) storedRoles() map[role]bool {
	stored := map[role]bool{}
	for _, b := range r.Bindings {
		stored[roleOf(b)] = true
	}
	return stored
}

func setOf(roles []role) map[role]bool {
	set := make(map[role]bool, len(roles))
	for _, r := range roles {
		set[r] = true
	}
	return set
}

// commonParts returns what b has in common with each of some roles: the weaker role on the narrower pattern. For
// example, an editor of team/app who is now a viewer of team remains a viewer of team/app.
func commonParts(b meta.Binding, roles []role) (parts []meta.Binding) {
	for _, other := range roles {
		part := b
		part.Role = lesser(b.Role, other.Role, includesActions)
		part.On = lesser(b.On, other.On, auth.Covers)
		if part.Role != "" && part.On != "" {
			parts = append(parts, part)
		}
	}
	return parts
}

// lesser returns the one of two values that the other includes, or "" if neither does. It prefers a.
func lesser(a, b string, includes func(outer, inner string) bool) string {
	switch {
	case includes(b, a):
		return a
	case includes(a, b):
		return b
	}
	return ""
}

func includesActions(outer, inner string) bool {
	actions := auth.RoleActions(inner)
	return actions != 0 && auth.RoleActions(outer)&actions == actions
}

func describeKept(parts []meta.Binding) (text string) {
	for _, part := range parts {
		text += ", keeps " + part.Role + " on " + part.On
	}
	return text
}

// newMarks returns the bindings for the names that were disabled since the snapshot.
func (r *revoker) newMarks(present []role) (marks []meta.Binding) {
	stored := r.storedRoles()
	for _, now := range present {
		if mark := meta.DisabledName(now.Subject); now == roleOf(mark) && !stored[now] {
			mark.Created = time.Now()
			marks = append(marks, mark)
			r.note(meta.SubjectUser, now.Subject, "disabled")
		}
	}
	return marks
}

// hasAdministrator reports whether the account of an administrator can log in.
func (r *revoker) hasAdministrator() bool {
	return slices.ContainsFunc(r.Accounts, func(a meta.Account) bool { return r.administers(a) && !r.noPassword[a.Name] })
}

// administers reports whether an account is that of an enabled administrator.
func (r *revoker) administers(a meta.Account) bool {
	if member, _ := auth.MemberOf(a); !a.Admin || auth.Disabled(a) || member.Stopped != "" {
		return false
	}
	return !slices.ContainsFunc(r.Bindings, disables(a.Name))
}

func disables(name string) func(meta.Binding) bool {
	return func(b meta.Binding) bool { return b.Disables() && b.Subject == auth.FoldName(name) }
}

// resetAdmin makes [auth.AdminName] an administrator with a new password, and returns that.
func (r *revoker) resetAdmin() (password string) {
	isAdmin := func(a meta.Account) bool { return a.Name == auth.AdminName }
	account := meta.Account{Name: auth.AdminName, Admin: true, Created: time.Now()} // no earlier token belongs to it
	if at := slices.IndexFunc(r.Accounts, isAdmin); at >= 0 && r.administers(r.Accounts[at]) {
		account = r.Accounts[at]
	}
	password, account.Secret = auth.NewSecret()

	r.Accounts = append(slices.DeleteFunc(r.Accounts, isAdmin), account)
	r.Bindings = slices.DeleteFunc(r.Bindings, disables(auth.AdminName))
	r.changes = slices.DeleteFunc(r.changes, func(c Change) bool { return c.Kind == "user" && c.Name == auth.AdminName })
	r.note(meta.SubjectUser, auth.AdminName, "has a new password, because no other administrator could log in")
	return password
}
