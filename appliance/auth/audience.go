package auth

import "skerry.dev/skerry/meta"

// An Audience is the set of clients that may pull without a role of their own.
type Audience string

// The audiences.
const (
	AudienceAnonymous Audience = "anonymous" // all clients, also without a login
	AudienceShared    Audience = "shared"    // all clients with a login
	AudiencePrivate   Audience = "private"   // only users and robots with a role
)

// Audience returns the audience of a repository, or of all repositories of a namespace. It returns "" if a Kubernetes
// cluster decides.
func (a *Authority) Audience(on string) (Audience, error) {
	p, err := a.currentPolicy()
	if err != nil {
		return "", err
	}
	pulls := func(group string) bool {
		g := p.grants[subject{meta.SubjectGroup, group}]
		return g != nil && g.over(on)&Pull != 0
	}
	switch {
	case pulls(GroupUnauthenticated):
		return AudienceAnonymous, nil
	case pulls(GroupAuthenticated):
		return AudienceShared, nil
	case a.cfg.Kubernetes != nil:
		return "", nil
	}
	return AudiencePrivate, nil
}
