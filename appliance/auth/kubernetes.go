package auth

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"
	"time"

	"skerry.dev/skerry/meta"
)

// ErrUnavailable is returned when it cannot be found out just now who the client is, or what it may do,
// because another server does not answer. It does not count as a failed login. The client should
// try again. See [Sentence].
var ErrUnavailable = errors.New("the login cannot be checked")

// An UnavailableError is [ErrUnavailable] with its reason.
type UnavailableError struct {
	Sentence string // for the client: which server does not answer
	Err      error
}

// Error returns the reason, for the log.
func (e *UnavailableError) Error() string { return ErrUnavailable.Error() + ": " + e.Err.Error() }

// Unwrap makes it [ErrUnavailable].
func (e *UnavailableError) Unwrap() []error { return []error{ErrUnavailable, e.Err} }

// Sentence returns for the client which server does not answer. err is [ErrUnavailable].
func Sentence(err error) string {
	if away := new(UnavailableError); errors.As(err, &away) {
		return away.Sentence
	}
	return "the server that knows this login does not answer; try again"
}

// Kubernetes is a cluster that knows users of its own, and says what they may do here.
type Kubernetes interface {
	// Guest says whom a token names. The error is [ErrBadCredentials], perhaps with
	// [ErrExpired], or [ErrUnavailable], or that of ctx.
	UserByToken(ctx context.Context, token string) (KubernetesUser, error)
	// UserByGivenToken is like UserByToken for a token that the cluster has given to this registry, when a user signed in
	// with a browser. The scopes of the token do not limit what the user may do.
	UserByGivenToken(ctx context.Context, token string) (KubernetesUser, error)
	// HasSignIn reports whether users of the cluster can sign in with a browser.
	HasSignIn() bool
	// SignInClient returns this registry as a client of the server at which they do so. The error is [ErrUnavailable] if
	// the cluster does not answer.
	SignInClient(ctx context.Context) (OAuthClient, error)
	// Anyone is who says nothing, in the cluster's eyes.
	Anyone() KubernetesUser
}

// A KubernetesUser is somebody whom the cluster knows.
type KubernetesUser struct {
	Name  string
	Until time.Time // when the cluster wants to be asked again
	// May returns nil if the guest may do all of actions to repo, [ErrDenied],
	// [ErrUnavailable], or the error of ctx. It is called concurrently.
	May func(ctx context.Context, actions Action, repo string) error
}

type forwardedKey struct{}

// WithKubernetesUser returns the context of a request that the API server of the cluster has forwarded on behalf of a
// user. The request has no other login.
func WithKubernetesUser(ctx context.Context, u KubernetesUser) context.Context {
	return context.WithValue(ctx, forwardedKey{}, u)
}

const (
	// openshiftToken begins the tokens that OpenShift's login gives.
	openshiftToken = "sha256~"
	// bearerOfNobody is what OpenShift's registry gives to who says nothing.
	bearerOfNobody = "Bearer anonymous"
	// guests begins the names under which a cluster's users are recorded, unless they
	// begin with system:, which no account's does.
	guests = "kubernetes:"
)

// foreign reports whether c is a token for the cluster to judge. The password of a Basic login must have the form of a
// token, because the cluster must never see what a person has typed as a password.
func (a *Authority) foreign(c proof, bearer bool) bool {
	if a.cfg.Kubernetes == nil || strings.HasPrefix(c.secret, TokenPrefix) || a.cfg.OIDC.issued(c.secret) ||
		looksSigned(c.secret) && ours(c.secret) {
		return false
	}
	return bearer || ofACluster(c.secret)
}

// ofACluster reports whether a secret has the form of a token of a cluster. [HashPassword] accepts no such secret.
func ofACluster(secret string) bool {
	if len(secret) <= bcryptMax {
		return strings.HasPrefix(secret, openshiftToken)
	}
	// The other prefixes are those of EKS, GKE and Rancher.
	prefixes := []string{openshiftToken, "k8s-aws-v1.", "ya29.", "kubeconfig-u"}
	begins := func(prefix string) bool { return strings.HasPrefix(secret, prefix) }
	return looksSigned(secret) || slices.ContainsFunc(prefixes, begins)
}

// guest asks the cluster whom a token names.
func (a *Authority) guest(ctx context.Context, p *policy, c proof) (*login, error) {
	userOf := a.cfg.Kubernetes.UserByToken
	if isGiven(ctx) {
		userOf = a.cfg.Kubernetes.UserByGivenToken
	}
	g, err := userOf(ctx, c.secret)
	if c.again && errors.Is(err, ErrBadCredentials) {
		err = errors.Join(err, ErrExpired) // revoked: nobody guessed
	}
	if err != nil {
		return nil, err
	}
	return a.accept(p, func(p *policy) *Principal { return p.guest(g) })
}

// guest makes the principal of a guest. What is granted here to a name counts for those
// that are the system's: an account cannot have them. All else the cluster decides.
func (p *policy) guest(g KubernetesUser) *Principal {
	who := &Principal{Kind: meta.SubjectUser, Name: g.Name, Method: MethodKubernetes, actor: guests + g.Name}
	subjects := []subject{{meta.SubjectGroup, GroupAuthenticated}, {meta.SubjectGroup, GroupUnauthenticated}}
	if strings.HasPrefix(g.Name, reserved) {
		who.actor = g.Name
		subjects = append(subjects, subject{meta.SubjectUser, g.Name})
	}
	who.grants = p.grantsOf(subjects)
	who.may, who.until = g.May, g.Until
	return who
}

// OpenShiftToken is GET /openshift/token, as OpenShift's own registry has it: it gives a
// cluster's token back, so that it can be shown as a bearer. Accounts of this registry get
// one of /token.
func (a *Authority) OpenShiftToken(w http.ResponseWriter, r *http.Request) {
	for _, s := range parseScopes(r.URL.Query()["scope"]) {
		if (s.Type == typeRepository || s.Type == "signature") && strings.Count(s.Name, "/") != 1 {
			writeJSON(w, http.StatusUnauthorized, map[string]string{
				"details": "invalid repository name " + s.Name + ": it must be of the form <project>/<name>",
			})
			return
		}
	}
	who, err := a.Authenticate(r)
	switch {
	case errors.Is(err, ErrNoCredentials):
		writeJSON(w, http.StatusOK, echo(strings.TrimPrefix(bearerOfNobody, "Bearer ")))
	case errors.Is(err, ErrBadCredentials):
		w.WriteHeader(http.StatusUnauthorized)
	case errors.Is(err, ErrUnavailable), errors.As(err, new(*LimitError)):
		a.refuse(w, r, err)
	case err != nil:
		writeJSON(w, http.StatusUnauthorized, map[string]string{"details": "unable to validate token: " + err.Error()})
	case who.Method == MethodKubernetes:
		writeJSON(w, http.StatusOK, echo(a.shown(r)))
	default:
		a.ServeHTTP(w, r)
	}
}

func echo(token string) map[string]string {
	return map[string]string{"token": token, "access_token": token}
}

// shown is the secret that r carries.
func (a *Authority) shown(r *http.Request) string {
	c, _ := a.read(r.Header.Get("Authorization"))
	return c.secret
}
