package remote_test

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/remote"
)

func TestEveryLoginThatFitsIsTried(t *testing.T) {
	u, c := newUpstream(t, true), newClient(t)
	manifest, blob := u.push([]byte("content"))
	right := u.repository(
		login(t, "elsewhere.example", "alice", password),
		login(t, u.host, "alice", "old"), login(t, u.host+"/team", "bob", "bob"), login(t, u.host, "alice", password),
	)
	kind, payload, err := c.Manifest(t.Context(), right, manifest)
	if err != nil || digest.FromBytes(payload) != manifest || !strings.HasPrefix(kind, "application/vnd.oci") {
		t.Fatalf("manifest of type %q: %v", kind, err)
	}
	if has, err := c.Has(t.Context(), right, blob, 7); err != nil || !has {
		t.Errorf("the blob is not there: %v", err)
	}
	for offset, want := range map[int64]string{0: "content", 3: "tent"} {
		body, size, err := c.Blob(t.Context(), right, blob, offset, -1)
		if err != nil || size != 7 {
			t.Fatalf("blob of %d bytes: %v", size, err)
		}
		if got := readAll(t, body); got != want {
			t.Errorf("from %d on it is %q", offset, got)
		}
	}
	var e *remote.Error
	_, _, err = c.Manifest(t.Context(), u.repository(login(t, u.host, "alice", "old")), manifest)
	if !errors.As(err, &e) || e.Status != http.StatusUnauthorized {
		t.Errorf("with a wrong login: %v", err)
	}
	_, _, err = c.Manifest(t.Context(), right, digest.FromString("other"))
	if !errors.As(err, &e) || e.Status != http.StatusNotFound {
		t.Errorf("a manifest that is not there: %v", err)
	}
}

func TestOnlyWhatHasItsDigestIsAManifest(t *testing.T) {
	u, c := newUpstream(t, false), newClient(t)
	manifest, _ := u.push([]byte("content"))
	u.answer(func(w http.ResponseWriter, r *http.Request) bool {
		if strings.Contains(r.URL.Path, "/manifests/") {
			_, _ = w.Write([]byte(`{"schemaVersion": 2}`))
			return true
		}
		return false
	})
	_, _, err := c.Manifest(t.Context(), u.repository(), manifest)
	if err == nil || !strings.Contains(err.Error(), "does not match its digest") {
		t.Errorf("got %v", err)
	}
}

func TestABusyRegistryIsLeftAlone(t *testing.T) {
	u, c := newUpstream(t, false), newClient(t)
	manifest, _ := u.push([]byte("content"))
	busy := func(w http.ResponseWriter, r *http.Request) bool {
		if !strings.Contains(r.URL.Path, "/manifests/") {
			return false
		}
		w.Header().Set("Retry-After", "1")
		w.WriteHeader(http.StatusTooManyRequests)
		return true
	}
	u.answer(busy)
	for range 5 {
		var e *remote.Error
		_, _, err := c.Manifest(t.Context(), u.repository(), manifest)
		if !errors.As(err, &e) || e.Status != http.StatusTooManyRequests || e.RetryAfter <= 0 || e.RetryAfter > time.Second {
			t.Errorf("got %v", err)
		}
	}
	if n := u.requests("/manifests/"); n != 1 {
		t.Errorf("it was asked %d times", n)
	}
	u.answer(nil)
	deadline := time.After(10 * time.Second)
	for {
		if _, _, err := c.Manifest(t.Context(), u.repository(), manifest); err == nil {
			return
		}
		select {
		case <-deadline:
			t.Fatal("it is never asked again")
		case <-time.After(50 * time.Millisecond):
		}
	}
}

func TestAFailingRegistryIsAskedLessAndLess(t *testing.T) {
	u, c := newUpstream(t, false), newClient(t)
	manifest, _ := u.push([]byte("content"))
	u.answer(func(w http.ResponseWriter, _ *http.Request) bool {
		w.WriteHeader(http.StatusBadGateway)
		return true
	})
	for range 20 {
		var e *remote.Error
		if _, _, err := c.Manifest(t.Context(), u.repository(), manifest); !errors.As(err, &e) {
			t.Errorf("got %v", err)
		}
	}
	if n := u.requests("/"); n > 4 {
		t.Errorf("it was asked %d times", n)
	}
}

type transportFunc func(*http.Request) (*http.Response, error)

func (f transportFunc) RoundTrip(r *http.Request) (*http.Response, error) { return f(r) }

// During a pause, the error still has the original reason, and a pause of at least a second.
func TestAPauseKeepsItsReason(t *testing.T) {
	asked := 0
	c := newClientOver(t, func(string, bool, bool) (http.RoundTripper, error) {
		return transportFunc(func(*http.Request) (*http.Response, error) {
			asked++
			return nil, errors.New("certificate signed by unknown authority")
		}), nil
	})
	for range 5 {
		_, err := c.Resolve(t.Context(), remote.Repository{Name: "r.example/team/app"}, "v1")
		if err == nil || !strings.Contains(err.Error(), "unknown authority") || strings.Contains(err.Error(), "in 0s") {
			t.Errorf("after %d requests: %v", asked, err)
		}
	}
	if asked >= 5 {
		t.Errorf("asked %d times without a pause", asked)
	}
}

func TestPlainHTTPHasToBeAllowed(t *testing.T) {
	u, c := newUpstream(t, false), newClient(t)
	manifest, _ := u.push([]byte("content"))
	r := u.repository()
	r.Insecure = false
	if _, _, err := c.Manifest(t.Context(), r, manifest); err == nil || u.requests("/") > 0 {
		t.Errorf("asked %d times without TLS (%v)", u.requests("/"), err)
	}
}

func TestThisRegistryIsNotAsked(t *testing.T) {
	c := newClient(t)
	_, _, err := c.Manifest(t.Context(), remote.Repository{Name: "ours.example/team/app"}, digest.FromString("x"))
	if !errors.Is(err, remote.ErrOurs) {
		t.Errorf("got %v", err)
	}
	u := newUpstream(t, false)
	manifest, _ := u.push([]byte("content"))
	if _, _, err := c.Manifest(t.Context(), u.repository(), manifest); err != nil {
		t.Fatal(err)
	}
	last := u.asked[len(u.asked)-1].Header
	if !c.Returned(last) || c.Returned(http.Header{"Via": {"1.1 other"}}) {
		t.Errorf("it does not know its own requests: %v", last)
	}
}

// Credentials go only to the registry, and to the token service that it names.
func TestLoginsGoWhereTheyBelong(t *testing.T) {
	u, c := newUpstream(t, false), newClient(t)
	manifest, blob := u.push([]byte("content"))
	var atStore, atRealm string
	store := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		atStore = r.Header.Get("Authorization")
		_, _ = w.Write([]byte("content"))
	}))
	defer store.Close()
	realm := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if atRealm, _, _ = r.BasicAuth(); atRealm == "" {
			w.WriteHeader(http.StatusForbidden)
			return
		}
		_, _ = w.Write([]byte(`{"token": "t", "expires_in": 60}`))
	}))
	defer realm.Close()
	u.answer(func(w http.ResponseWriter, r *http.Request) bool {
		switch {
		case r.Header.Get("Authorization") != "Bearer t":
			// The token service is on another host, which has a private address on a private network.
			at := strings.Replace(realm.URL, "127.0.0.1", "localhost", 1)
			w.Header().Set("WWW-Authenticate", `Bearer realm="`+at+`/token",service="s",scope="repository:team/app:pull"`)
			w.WriteHeader(http.StatusUnauthorized)
		case strings.Contains(r.URL.Path, "/blobs/"):
			http.Redirect(w, r, strings.Replace(store.URL, "127.0.0.1", "localhost", 1), http.StatusTemporaryRedirect)
		default:
			return false
		}
		return true
	})
	at := u.repository(login(t, u.host, "alice", password))
	_, _, err := c.Manifest(t.Context(), at, manifest)
	if err == nil || atRealm != "" || !strings.Contains(err.Error(), "the same credentials for localhost") {
		t.Errorf("a realm of another domain was told of %q (%v)", atRealm, err)
	}
	realmHost := strings.Replace(strings.TrimPrefix(realm.URL, "http://"), "127.0.0.1", "localhost", 1)
	at = u.repository(at.Logins, login(t, realmHost, "alice", password))
	if _, _, err := c.Manifest(t.Context(), at, manifest); err != nil {
		t.Fatal(err)
	}
	body, _, err := c.Blob(t.Context(), at, blob, 0, -1)
	if err != nil {
		t.Fatal(err)
	}
	if got := readAll(t, body); got != "content" || atStore != "" || atRealm != "alice" {
		t.Errorf("read %q; the store got %q, the realm was told of %q", got, atStore, atRealm)
	}
}

// Docker Hub counts pulls by account, and anonymous pulls by address. A missing tag must not cost an anonymous pull,
// and a rate limit must pause only the requests that it counts.
func TestALimitHoldsForWhatItCounts(t *testing.T) {
	u, c := newUpstream(t, false), newClient(t)
	manifest, blob := u.push([]byte("content"))
	nobody := 0
	u.answer(func(w http.ResponseWriter, r *http.Request) bool {
		user, _, _ := r.BasicAuth()
		switch {
		case r.URL.Path == "/v2/" && user == "":
			w.Header().Set("WWW-Authenticate", `Basic realm="test"`)
			w.WriteHeader(http.StatusUnauthorized)
		case user == "paid" && strings.HasSuffix(r.URL.Path, "/sha256-1.sig"): // as Artifactory answers
			w.WriteHeader(http.StatusForbidden)
		case user == "spent" && strings.Contains(r.URL.Path, "/manifests/"):
			w.WriteHeader(http.StatusTooManyRequests)
		case user == "" && strings.Contains(r.URL.Path, "/manifests/"):
			nobody++
			w.WriteHeader(http.StatusTooManyRequests)
		default:
			return false
		}
		return true
	})
	status := func(err error) int {
		var e *remote.Error
		errors.As(err, &e)
		if e == nil {
			return 0
		}
		return e.Status
	}
	paid, spent := u.repository(login(t, u.host, "paid", "x")), u.repository(login(t, u.host, "spent", "x"))
	if _, err := c.Resolve(t.Context(), paid, "sha256-0.sig"); status(err) != http.StatusNotFound || nobody > 0 {
		t.Errorf("a missing tag is asked for %d times without a login (%v)", nobody, err)
	}
	for range 2 {
		if _, _, err := c.Manifest(t.Context(), spent, manifest); status(err) != http.StatusTooManyRequests {
			t.Errorf("beyond the limit: %v", err)
		}
		if _, _, err := c.Manifest(t.Context(), paid, manifest); err != nil {
			t.Errorf("another login: %v", err)
		}
		for _, r := range []remote.Repository{spent, u.repository()} {
			body, _, err := c.Blob(t.Context(), r, blob, 0, -1)
			if err != nil {
				t.Fatalf("a blob while manifests are limited: %v", err)
			}
			readAll(t, body)
		}
	}
	both := u.repository(spent.Logins, paid.Logins)
	if _, _, err := c.Manifest(t.Context(), both, manifest); err != nil {
		t.Errorf("a second login beside the one beyond its limit: %v", err)
	}
	before := nobody
	if _, err := c.Resolve(t.Context(), paid, "sha256-1.sig"); status(err) != http.StatusNotFound || nobody > before {
		t.Errorf("a login that reads the repository is refused a tag, and nobody is asked for it, too (%v)", err)
	}
}

func TestARefusalIsExplained(t *testing.T) {
	u, c := newUpstream(t, false), newClient(t)
	u.answer(func(w http.ResponseWriter, r *http.Request) bool {
		if !strings.Contains(r.URL.Path, "/manifests/") {
			return false
		}
		if strings.HasSuffix(r.URL.Path, "/old") {
			w.Header().Set("Content-Type", "application/vnd.docker.distribution.manifest.v1+prettyjws")
			_, _ = w.Write([]byte(`{"schemaVersion": 1}`))
			return true
		}
		w.WriteHeader(http.StatusForbidden)
		_, _ = w.Write([]byte(`{"errors": [{"code": "DENIED", "message": "Your token has expired."}]}`))
		return true
	})
	_, err := c.Resolve(t.Context(), u.repository(), "v1")
	if err == nil || !strings.Contains(err.Error(), "has expired") {
		t.Errorf("an expired login: %v", err)
	}
	if _, err := c.Resolve(t.Context(), u.repository(), "old"); !errors.Is(err, remote.ErrSchema1) {
		t.Errorf("an image of Docker schema 1: %v", err)
	}
	var e *remote.Error
	_, err = c.Resolve(t.Context(), u.repository(), "sha256-0.sig") // clients expect that a missing signature is 404
	if !errors.As(err, &e) || e.Status != http.StatusNotFound {
		t.Errorf("a signature that does not exist: %v", err)
	}
}
