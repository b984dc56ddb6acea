package auth_test

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/meta/metatest"
)

// A world is an Authority over a real database, with a log that commits at once and a clock that only the test moves.
// The database is checked after the test.
type world struct {
	*auth.Authority
	t     testing.TB
	store *meta.Store
	reads atomic.Int64 // calls of Source.Access
	cfg   auth.Config

	records atomic.Int64 // that were read for single subjects
	failing atomic.Bool  // reads of single subjects fail

	mu     sync.Mutex // guards the fields below
	clock  time.Time
	failed []auth.Failure
}

// host is the name of the registry in requests.
const host = "registry.test:5000"

func signingKey() []byte { return []byte("a key of at least thirty-two bytes") }

func newWorld(t testing.TB, change ...func(*auth.Config)) *world {
	t.Helper()
	w := &world{t: t, clock: time.Unix(1_800_000_000, 0)}
	w.store = metatest.OpenWith(t, metatest.Config{Now: w.now})
	w.cfg = auth.Config{Source: source{w}, Key: signingKey(), Failed: w.fail, Now: w.now}
	for _, c := range change {
		c(&w.cfg)
	}
	w.restart()
	return w
}

// restart replaces the Authority with a new one, which gets the proofs of the old one.
func (w *world) restart() {
	w.t.Helper()
	if w.Authority != nil {
		w.cfg.Proofs = w.Proofs()
	}
	var err error
	w.Authority, err = auth.New(w.cfg)
	w.must(err)
	w.Cheapen()
}

// source counts what an Authority reads.
type source struct{ w *world }

func (s source) AccessGeneration() uint64 { return s.w.store.AccessGeneration() }

func (s source) Access() (meta.Access, error) {
	s.w.reads.Add(1)
	return s.w.store.Access()
}

func (s source) AccessChangedSince(generation uint64) ([]meta.Grantee, bool) {
	return s.w.store.AccessChangedSince(generation)
}

func (s source) AccessOf(subjects []meta.Grantee) (meta.Access, error) {
	a, err := s.w.store.AccessOf(subjects)
	s.w.records.Add(int64(len(a.Accounts) + len(a.Tokens) + len(a.Bindings)))
	if s.w.failing.Load() {
		return meta.Access{}, errBroken
	}
	return a, err
}

func (w *world) now() time.Time {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.clock
}

func (w *world) pass(d time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.clock = w.clock.Add(d)
}

func (w *world) fail(_ context.Context, f auth.Failure) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.failed = append(w.failed, f)
}

func (w *world) failures() []auth.Failure {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.failed
}

func (w *world) must(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

// made creates an account with a generated secret, which is fast to verify.
func (w *world) made(name string, change ...func(*meta.Account)) (secret string) {
	w.t.Helper()
	secret, hash := auth.NewSecret()
	a := meta.Account{Name: name, Secret: hash}
	for _, c := range change {
		c(&a)
	}
	w.must(w.store.PutAccount(context.Background(), a))
	return secret
}

// robot makes a token.
func (w *world) robot(name string, life time.Duration, grants ...meta.Binding) (secret string) {
	w.t.Helper()
	secret, hash := auth.NewToken()
	t := meta.Token{Name: name, Secret: hash}
	if life > 0 {
		t.Expires = w.now().Add(life)
	}
	w.must(w.store.CreateToken(context.Background(), t, grants))
	return secret
}

func (w *world) grant(role string, kind meta.SubjectKind, subject, on string) {
	w.t.Helper()
	w.must(w.store.Grant(context.Background(), meta.Binding{Role: role, Kind: kind, Subject: subject, On: on}, ""))
}

func (w *world) revoke(role string, kind meta.SubjectKind, subject, on string) {
	w.t.Helper()
	w.must(w.store.Revoke(context.Background(), meta.Binding{Role: role, Kind: kind, Subject: subject, On: on}, ""))
}

func request(header string) *http.Request {
	r := httptest.NewRequest(http.MethodGet, "/v2/", nil)
	r.Host = host
	if header != "" {
		r.Header.Set("Authorization", header)
	}
	return r
}

func basic(name, secret string) string {
	return "Basic " + base64.StdEncoding.EncodeToString([]byte(name+":"+secret))
}

func (w *world) login(name, secret string) (*auth.Principal, error) {
	return w.Authenticate(request(basic(name, secret)))
}

func (w *world) bearer(token string) (*auth.Principal, error) {
	return w.Authenticate(request("Bearer " + token))
}

// in fails the test unless a login has succeeded.
func (w *world) in(p *auth.Principal, err error) *auth.Principal {
	w.t.Helper()
	if err != nil {
		w.t.Fatalf("login: %v", err)
	}
	return p
}

// out fails the test unless a login was refused with ErrBadCredentials.
func (w *world) out(_ *auth.Principal, err error) {
	w.t.Helper()
	if !errors.Is(err, auth.ErrBadCredentials) {
		w.t.Errorf("login: %v, want ErrBadCredentials", err)
	}
}

// wants fails the test unless Allow returns want.
func (w *world) wants(p *auth.Principal, actions auth.Action, repo string, want error) {
	w.t.Helper()
	if err := p.Allow(w.t.Context(), actions, repo); !errors.Is(err, want) {
		w.t.Errorf("%s, actions %b on %q: %v, want %v", p, actions, repo, err, want)
	}
}

// A ticket is a response of /token.
type ticket struct {
	status       int
	head         http.Header
	Token        string
	AccessToken  string `json:"access_token"`
	ExpiresIn    int    `json:"expires_in"`
	RefreshToken string `json:"refresh_token"`
	Scope        string
	Error        string
	Description  string `json:"error_description"`
}

func (w *world) send(r *http.Request) (t ticket) {
	w.t.Helper()
	rec := httptest.NewRecorder()
	w.ServeHTTP(rec, r)
	t.status, t.head = rec.Code, rec.Header()
	if err := json.Unmarshal(rec.Body.Bytes(), &t); err != nil && rec.Code != http.StatusMethodNotAllowed {
		w.t.Fatalf("answer of /token: %v: %s", err, rec.Body)
	}
	if t.Token != t.AccessToken {
		w.t.Errorf("two tokens: %q and %q", t.Token, t.AccessToken)
	}
	return t
}

// token requests a token with GET.
func (w *world) token(header string, query url.Values) ticket {
	w.t.Helper()
	r := request(header)
	r.URL, _ = url.Parse("/token?" + query.Encode())
	return w.send(r)
}

// post requests a token with POST.
func (w *world) post(form url.Values) ticket {
	w.t.Helper()
	r := httptest.NewRequest(http.MethodPost, "/token", strings.NewReader(form.Encode()))
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	r.Host = host
	return w.send(r)
}

func scoped(scopes ...string) url.Values { return url.Values{"service": {host}, "scope": scopes} }
