package revocations

import (
	"slices"

	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/meta"
)

// withChangesOf returns the state of a snapshot with the changes that another branch has made since its start. An item
// that the branch has never had stays as it is. It changes the maps of snapshot.
func (snapshot inForce) withChangesOf(branch inForce) inForce {
	if branch.Start == nil {
		return snapshot
	}
	applyLoginChanges(snapshot.Accounts, branch.Start.Accounts, branch.Accounts)
	applyLoginChanges(snapshot.Tokens, branch.Start.Tokens, branch.Tokens)

	was, is := setOf(branch.Start.Roles), setOf(branch.Roles)
	snapshot.Roles = slices.DeleteFunc(snapshot.Roles, func(r role) bool { return was[r] && !is[r] })
	for _, r := range branch.Roles {
		if !was[r] { // it may cover a revoked role, or disable a name
			snapshot.Roles = append(snapshot.Roles, r)
		}
	}

	snapshot.bans = bans{Blocks: branch.Blocks, Epochs: branch.Epochs}
	if branch.Lockout != branch.Start.Lockout {
		snapshot.Lockout = branch.Lockout
	}
	return snapshot
}

// applyLoginChanges changes logins as a branch has changed those of its start.
func applyLoginChanges(logins, start, now map[string]login) {
	for name, was := range start {
		l, inSnapshot := logins[name]
		is, exists := now[name]
		if !inSnapshot || !exists {
			delete(logins, name)
			continue
		}

		if is.Fingerprint != was.Fingerprint {
			l.Fingerprint, l.Hash, l.Created, l.Expires = is.Fingerprint, is.Hash, is.Created, is.Expires
		}
		if was.Admin && !is.Admin {
			l.Admin = false
		}

		hasLeft := func(group string) bool {
			return slices.Contains(was.Groups, group) && !slices.Contains(is.Groups, group)
		}
		l.Groups = slices.DeleteFunc(slices.Clone(l.Groups), hasLeft)
		if auth.Disabled(meta.Account{Groups: is.Groups}) && !auth.Disabled(meta.Account{Groups: was.Groups}) {
			l.Groups = append(l.Groups, auth.GroupDisabled)
		}
		logins[name] = l
	}
}
