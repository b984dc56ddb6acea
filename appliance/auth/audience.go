package auth

import (
	"slices"

	"skerry.dev/skerry/meta"
)

// An Audience is the set of clients that may pull without a role of their own.
type Audience string

// The audiences.
const (
	AudienceAnonymous Audience = "anonymous" // all clients, also without a login
	AudienceShared    Audience = "shared"    // all clients with a login
	AudiencePrivate   Audience = "private"   // only users and robots with a role

	// Only a namespace can have these audiences. They apply to some names in it.
	AudiencePartlyAnonymous Audience = "partly-anonymous"
	AudiencePartlyShared    Audience = "partly-shared"
)

// Audience returns the audience of a repository. It returns "" if a Kubernetes cluster decides.
func (a *Authority) Audience(repo string) (Audience, error) {
	p, err := a.currentPolicy()
	switch {
	case err != nil:
		return "", err
	case p.anonymous.granted(repo)&Pull != 0:
		return AudienceAnonymous, nil
	case p.userWithoutRoles().granted(repo)&Pull != 0:
		return AudienceShared, nil
	case a.cfg.Kubernetes != nil:
		return "", nil
	}
	return AudiencePrivate, nil
}

// NamespaceAudience returns the widest audience that a repository in a namespace can have. It returns "" if a
// Kubernetes cluster decides.
func (a *Authority) NamespaceAudience(namespace string) (Audience, error) {
	open, err := a.Openings(namespace)
	if err != nil {
		return "", err
	}
	// Only patterns for the entire namespace match the repository that has the name of the namespace.
	switch entire, err := a.Audience(namespace); {
	case err != nil, entire == AudienceAnonymous, len(open) == 0:
		return entire, err
	case slices.ContainsFunc(open, func(p Permission) bool { return p.Group == GroupUnauthenticated }):
		return AudiencePartlyAnonymous, nil
	case entire == AudienceShared:
		return entire, nil
	}
	return AudiencePartlyShared, nil
}

// Openings returns the permissions with which clients without a role of their own can pull in a namespace.
func (a *Authority) Openings(namespace string) ([]Permission, error) {
	p, err := a.currentPolicy()
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(p.userWithoutRoles().Permissions(), func(p Permission) bool {
		return p.Actions&Pull == 0 || !p.Touches(namespace)
	}), nil
}

// userWithoutRoles returns a user who has logged in, and has no roles or groups.
func (p *policy) userWithoutRoles() *Principal {
	return p.inGroups(meta.SubjectUser, "", nil, MethodNone)
}
