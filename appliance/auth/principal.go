package auth

import (
	"context"
	"errors"
	"time"

	"skerry.dev/skerry/meta"
)

var (
	// ErrDenied is returned when a principal may not do what it asks for.
	ErrDenied = errors.New("permission denied")
	// ErrScope is returned when a principal may do what it asks for, but the token
	// that it shows was not issued for that: the client should ask for another.
	ErrScope = errors.New("not in the token's scope")
)

// A Method says how somebody proved who they are.
type Method string

// The methods.
const (
	MethodNone        Method = "none"
	MethodPassword    Method = "password"
	MethodToken       Method = "token" // a robot's
	MethodOIDC        Method = "oidc"
	MethodCertificate Method = "certificate"
	MethodKubernetes  Method = "kubernetes" // a token that a cluster vouches for
)

// anonymousActor is Kubernetes' name for who says nothing.
const anonymousActor = "system:anonymous"

// A Principal is whom a request comes from. It is immutable, and good for one
// request: what it may do is what the policy said when it was authenticated.
type Principal struct {
	Kind   meta.SubjectKind // "" for nobody in particular
	Name   string
	Groups []string
	Method Method
	// Since is when the account or the robot was created. Older records with its name are those of another one. It is
	// zero for users without an account here.
	Since time.Time

	actor  string
	grants []*grants
	owner  *Principal // the account to which a token belongs, which limits the grants; nil for all others
	scope  *scope     // what the token shown is limited to; nil: nothing shown limits it
	bound  string     // to which secret its tokens are bound; "" to none
	until  time.Time  // when the proof shown ends; zero: never
	origin *origin    // the sessions with which the proof ends; nil: none
	// may asks the cluster about what is not granted here; nil without one.
	may func(ctx context.Context, actions Action, repo string) error
}

// String is the name under which the principal's doings are recorded.
func (p *Principal) String() string { return p.actor }

// Account returns the name of the account that the principal uses. For the token of a user it is the user's name, and
// otherwise the result of String.
func (p *Principal) Account() string {
	if p.owner != nil {
		return p.owner.actor
	}
	return p.actor
}

// Anonymous says whether nobody in particular is meant.
func (p *Principal) Anonymous() bool { return p.Kind == "" }

// life is how long what is issued to p may live: no longer than what it was got with.
func (p *Principal) life(now time.Time, most time.Duration) time.Duration {
	if p.until.IsZero() {
		return most
	}
	return min(most, p.until.Sub(now))
}

// Allow returns nil if the principal may do all of actions to the repository,
// [ErrDenied] or [ErrScope]. [Administer] and [Scrape] are asked for with no repository.
// [Catalog] with no repository asks whether there can be anything to list.
// Only what is not granted here is asked of a cluster, whose error may be [ErrUnavailable].
func (p *Principal) Allow(ctx context.Context, actions Action, repo string) error {
	if missing := actions &^ p.granted(repo, actions == Catalog); missing != 0 {
		if p.may == nil || missing&Administer != 0 {
			return ErrDenied
		}
		if err := p.may(ctx, missing, repo); err != nil {
			return err
		}
	}
	if p.scope != nil && !p.scope.covers(actions, repo) {
		called, _ := ctx.Value(calledKey{}).(string)
		if called == "" || !p.scope.covers(actions, called) {
			return ErrScope
		}
	}
	return nil
}

// calledKey is the key of the name by which a client calls a repository, in a context.
type calledKey struct{}

// WithCalled returns a context for [Principal.Allow] with another name of the repository, by which the client calls
// it: a token that was issued for that name is good for the repository.
func WithCalled(ctx context.Context, repo string) context.Context {
	return context.WithValue(ctx, calledKey{}, repo)
}

func (p *Principal) granted(repo string, list bool) (actions Action) {
	for _, g := range p.grants {
		if repo == "" && list {
			actions |= g.somewhere()
		} else {
			actions |= g.of(repo)
		}
	}
	if p.owner != nil {
		actions &= p.owner.granted(repo, list)
	}
	if repo == "" && list && !p.Anonymous() {
		actions |= Catalog // which may be empty
	}
	return actions
}

// A scope is the access of a token, arranged for questions. It is immutable.
type scope struct {
	repositories map[string]Action
	catalog      bool
}

func (s *scope) covers(actions Action, repo string) bool {
	switch {
	case actions == Catalog:
		return s.catalog || repo != "" && s.repositories[repo]&Pull != 0
	case repo == "":
		return false
	}
	return s.repositories[repo]&actions == actions
}
