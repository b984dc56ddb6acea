package auth

import (
	"cmp"
	"context"
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"time"
)

const (
	sessionLife  = 12 * time.Hour  // a session ends this long after the login
	sessionIdle  = time.Hour       // a session ends after this time without a request
	sessionRenew = 5 * time.Minute // a request renews a cookie that is older than this
	sessionMax   = 3800            // bytes of a sealed session; browsers allow 4096 with name and attributes
	useSession   = "session"
)

// ErrTooLong is returned for a login that does not fit into the cookie of a browser.
var ErrTooLong = errors.New("the token is too long for a browser")

// A session is the login of a browser, which keeps it in an encrypted cookie. All nodes have the key, so any node
// accepts the session until it expires or the user signs out. A session only identifies the user. The permissions come
// from the policy at each request.
type session struct {
	Began time.Time `json:"began"`
	Used  time.Time `json:"used"` // the time of the last request, with a precision of sessionRenew
	// Bearer is a token of this registry, which ends when the password changes, or a token of a Kubernetes cluster.
	Bearer string `json:"bearer"`
	// Given is set if the cluster has given the token to this registry, when the user signed in there. See [isGiven].
	Given bool `json:"given,omitempty"`
	// Epoch is the epoch of the user at the sign-in. It counts for a cluster's token, which cannot carry one.
	Epoch int64 `json:"epoch,omitempty"`
}

// fromSessionKey marks the context of a request from a session. Its value is the session.
type fromSessionKey struct{}

// isGiven reports whether the token of a request is one that the cluster gave to this registry during a sign-in. The
// scope of such a token allows only to ask for the permissions of its user. So the registry may act on the answer,
// while a client that sends the same token may do nothing.
func isGiven(ctx context.Context) bool {
	s, _ := ctx.Value(fromSessionKey{}).(session)
	return s.Given
}

// checkSession returns an error if the login of a request comes from a session that has ended.
func (a *Authority) checkSession(ctx context.Context, p *policy, who *Principal) error {
	s, resumed := ctx.Value(fromSessionKey{}).(session)
	// Resume has checked for a sign-out. So a job that a page has started continues after a sign-out.
	if who.origin != nil && !resumed {
		if err := a.checkOrigin(who.origin); err != nil {
			return err
		}
	}

	if who.Method == MethodKubernetes && s.Epoch != 0 && s.Epoch < p.epochOf(who) {
		return errHolderChanged
	}
	return nil
}

// resumed returns r with the login of a session.
func resumed(r *http.Request, s session) *http.Request {
	r.Header.Set("Authorization", "Bearer "+s.Bearer)
	return r.WithContext(context.WithValue(r.Context(), fromSessionKey{}, s))
}

// NewSealer returns the cipher for one use, such as sessions. Its key is derived from a key that signs tokens.
func NewSealer(key []byte, use string) (cipher.AEAD, error) {
	derived, err := hkdf.Key(sha256.New, key, nil, use, sha256.Size)
	if err != nil {
		return nil, fmt.Errorf("derive the key for %s: %w", use, err)
	}
	block, err := aes.NewCipher(derived)
	if err != nil {
		return nil, err
	}
	return cipher.NewGCMWithRandomNonce(block)
}

// SignIn checks a login as [Authority.Authenticate] does, and returns a session for the browser that sent r. If secret
// is a token, name may be empty. SignIn returns the errors of Authenticate, and [ErrTooLong] if the session does not
// fit into a cookie.
func (a *Authority) SignIn(r *http.Request, name, secret string) (sealed string, err error) {
	r = r.WithContext(context.WithValue(r.Context(), fromSessionKey{}, nil)) // the browser may have another session
	r = withBasic(r, url.Values{"username": {name}, "password": {secret}})
	who, err := a.Authenticate(r)
	if errors.Is(err, ErrNoCredentials) {
		err = ErrBadCredentials // the form was empty
	}
	if err != nil {
		return "", err
	}

	bearer, err := a.sessionToken(r, who)
	if err != nil {
		return "", err
	}
	return a.begin(who, session{Bearer: bearer})
}

// SessionToken returns a bearer token with all permissions of the user who sent r. The token is valid for life. It ends
// earlier if the password changes, or after [Authority.EndSessions] or [Authority.EndToken]. SessionToken returns the
// errors of [Authority.Authenticate], and [ErrBadCredentials] if r has an access token.
func (a *Authority) SessionToken(r *http.Request) (token string, life time.Duration, err error) {
	who, err := a.Authenticate(r)
	if err != nil {
		return "", 0, err
	}
	token, err = a.sessionToken(r, who)
	return token, who.life(a.cfg.Now(), sessionLife), err
}

func (a *Authority) sessionToken(r *http.Request, who *Principal) (string, error) {
	switch {
	case who.scope != nil: // the new token would allow more than this one
		return "", ErrBadCredentials
	case who.Method == MethodKubernetes:
		return a.presentedSecret(r), nil
	}
	return a.issue(who, useSession, r.Host, sessionLife)
}

// begin seals a new session of who.
func (a *Authority) begin(who *Principal, s session) (sealed string, err error) {
	s.Began, s.Epoch = a.cfg.Now(), a.policy.Load().epochOf(who)
	return a.seal(s)
}

func (a *Authority) seal(s session) (string, error) {
	s.Used = a.cfg.Now()
	plain, err := json.Marshal(s)
	if err != nil {
		return "", fmt.Errorf("encode session: %w", err)
	}
	sealed := a.Seal(useSession, plain)
	if len(sealed) > sessionMax {
		return "", ErrTooLong
	}
	return sealed, nil
}

// Seal encrypts data that a browser keeps in a cookie. [Authority.Unseal] can decrypt the result on every node, but
// only with the same use.
func (a *Authority) Seal(use string, plain []byte) string {
	ring, _ := a.currentKeys() // at worst, the result is of a dropped key, and cannot be unsealed
	return base64.RawURLEncoding.EncodeToString(ring.keys[0].sealer.Seal(nil, nil, plain, []byte(use)))
}

// Unseal returns the data in a cookie. It returns an error if this registry did not seal the cookie, or sealed it for
// another use.
func (a *Authority) Unseal(use, sealed string) ([]byte, error) {
	raw, err := base64.RawURLEncoding.DecodeString(sealed)
	if err != nil {
		return nil, fmt.Errorf("read cookie: %w", err)
	}
	ring, err := a.currentKeys()
	if err != nil {
		return nil, err
	}
	for _, key := range ring.keys {
		if plain, err := key.sealer.Open(nil, nil, raw, []byte(use)); err == nil {
			return plain, nil
		}
	}
	return nil, errors.New("read cookie: no key of this registry fits")
}

// Resume returns a copy of r whose Authorization header has the login of a session. If renewed is not empty, the
// browser must keep it in place of sealed. If the session has ended or is not from this registry, Resume returns the
// copy without a login, and [ErrExpired].
func (a *Authority) Resume(r *http.Request, sealed string) (in *http.Request, renewed string, err error) {
	in = r.Clone(r.Context())
	in.Header.Del("Authorization")
	s, ok := a.unsealSession(sealed)
	now := a.cfg.Now()
	if !ok || now.Sub(s.Used) >= sessionIdle || now.Before(s.Began.Add(-clockSkew)) {
		return in, "", ErrExpired
	}
	if err := a.checkOrigin(a.originOfSession(s)); err != nil {
		return in, "", err
	}
	in = resumed(in, s)
	if now.Sub(s.Used) >= sessionRenew {
		renewed, _ = a.seal(s) // cannot fail, because the session was sealed before
	}
	return in, renewed, nil
}

// unsealSession returns the session in a cookie. It returns false if the session is not from this registry, or is older
// than sessionLife. It accepts an idle session, because a sign-out must also end copies of the cookie that are in use.
func (a *Authority) unsealSession(sealed string) (s session, ok bool) {
	plain, err := a.Unseal(useSession, sealed)
	if err != nil || json.Unmarshal(plain, &s) != nil {
		return s, false
	}
	s.Epoch = cmp.Or(s.Epoch, s.Began.UnixMilli())
	age := a.cfg.Now().Sub(s.Began)
	return s, age < sessionLife && age >= -clockSkew // a clock that was ahead must not give a session a longer life
}

// Address returns the URL at which the client of r reaches this registry. If known is false, the scheme is a guess.
func (a *Authority) Address(r *http.Request) (at url.URL, known bool) {
	return a.cfg.Front.address(a.cfg.Front.Original(r))
}
