package remote_test

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/appliance/wait"
)

// An answer is what a host does with a request.
type answer func(*http.Request) (*http.Response, error)

// says returns an answer with a status, a body and headers, which alternate with their values.
func says(status int, body string, head ...string) answer {
	return func(r *http.Request) (*http.Response, error) {
		a := &http.Response{StatusCode: status, Header: http.Header{}, Request: r, Body: http.NoBody}
		if r.Method != http.MethodHead {
			a.Body = io.NopCloser(strings.NewReader(body))
		}
		for i := 0; i < len(head); i += 2 {
			a.Header.Set(head[i], head[i+1])
		}
		return a, nil
	}
}

func fails(err error) answer { return func(*http.Request) (*http.Response, error) { return nil, err } }

func hangs(r *http.Request) (*http.Response, error) {
	<-r.Context().Done()
	return nil, r.Context().Err()
}

func breaksOff(r *http.Request) (*http.Response, error) {
	body := io.NopCloser(iotest.ErrReader(io.ErrUnexpectedEOF))
	return &http.Response{StatusCode: http.StatusOK, Header: http.Header{}, Request: r, Body: body}, nil
}

const signed = `{"schemaVersion":2,"manifests":[{"digest":"sha256:1"}]}`

// A fake registry has tokens and no TLS. All its manifests and lists are the index signed.
type fake struct {
	tokens  atomic.Int64                 // how many it has issued; only the last one is valid
	expired answer                       // to other tokens
	first   func(r *http.Request) answer // replaces the answer, unless it returns nil
}

func (f *fake) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.URL.Scheme == "https" && r.URL.Host == "r.test" {
		return nil, tls.RecordHeaderError{Msg: "first record does not look like a TLS handshake"}
	}
	if f.first != nil {
		if a := f.first(r); a != nil {
			return a(r)
		}
	}
	switch {
	case r.URL.Path == "/v2/" && r.Header.Get("Authorization") == "":
		return says(http.StatusUnauthorized, "", "WWW-Authenticate", `Bearer realm="http://r.test/token"`)(r)
	case r.URL.Path == "/token":
		return says(http.StatusOK, fmt.Sprintf(`{"token":"t%d"}`, f.tokens.Add(1)))(r)
	case f.expired != nil && r.Header.Get("Authorization") != fmt.Sprint("Bearer t", f.tokens.Load()):
		return f.expired(r)
	}
	return says(http.StatusOK, signed, "Docker-Content-Digest", digest.FromString(signed).String())(r)
}

// withFake runs a test in fake time.
func withFake(t *testing.T, name string, f *fake, test func(*testing.T, *remote.Client, remote.Repository)) {
	t.Run(name, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			c, err := remote.New(remote.Config{
				Name: "test", Transport: func(string, bool, bool) (http.RoundTripper, error) { return f, nil },
				Trust: func(host string) string { return "trust " + host },
			})
			if err != nil {
				t.Fatal(err)
			}
			test(t, c, remote.Repository{Name: "r.test/team/app", Insecure: true})
		})
	})
}

// insist reads a tag as a cache does.
func insist(ctx context.Context, c *remote.Client, r remote.Repository, tag string) error {
	for retry := new(remote.Retry); ; {
		if _, _, err := c.Tagged(ctx, r, tag); !retry.Resume(ctx, 0, err) {
			return err
		}
	}
}

func TestOneRuleHoldsForAllFormsOfFailures(t *testing.T) {
	for name, c := range map[string]struct {
		answer answer
		times  int64 // how often it is overcome; 0 means never
	}{
		"reset":     {fails(syscall.ECONNRESET), 2},
		"refused":   {fails(&net.OpError{Op: "dial", Err: syscall.ECONNREFUSED}), 2},
		"EOF":       {fails(io.EOF), 2},
		"HTTP/2":    {fails(errors.New("http2: server sent GOAWAY and closed the connection")), 2},
		"timeout":   {fails(os.ErrDeadlineExceeded), 2},
		"silence":   {hangs, 1},
		"cut body":  {breaksOff, 2},
		"408":       {says(http.StatusRequestTimeout, ""), 2},
		"429":       {says(http.StatusTooManyRequests, ""), 2},
		"502":       {says(http.StatusBadGateway, ""), 4},
		"long wait": {says(http.StatusTooManyRequests, "", "Retry-After", "60"), 0},
		"400":       {says(http.StatusBadRequest, ""), 0},
		"no name":   {fails(&net.OpError{Op: "dial", Err: &net.DNSError{IsNotFound: true}}), 0},
	} {
		for _, path := range []string{"/v2/", "/token", "/v2/team/app/manifests/1"} {
			var asked atomic.Int64
			f := &fake{first: func(r *http.Request) answer {
				if r.URL.Path == path && asked.Add(1) <= max(c.times, 1) {
					return c.answer
				}
				return nil
			}}
			withFake(t, name+" at "+path, f, func(t *testing.T, client *remote.Client, r remote.Repository) {
				if err := insist(t.Context(), client, r, "1"); (err == nil) != (c.times > 0) {
					t.Errorf("after %d requests: %v", asked.Load(), err)
				}
			})
		}
	}
}

func TestManyRequestsThatFailAtOnceAreOneShortFailure(t *testing.T) {
	var down atomic.Bool
	f := &fake{first: func(r *http.Request) answer {
		if !down.Load() {
			return nil
		}
		wait.For(r.Context(), 100*time.Millisecond)
		return fails(&net.OpError{Op: "dial", Err: syscall.ECONNREFUSED})
	}}
	withFake(t, "restart", f, func(t *testing.T, c *remote.Client, r remote.Repository) {
		down.Store(true)
		time.AfterFunc(time.Second, func() { down.Store(false) })
		var all sync.WaitGroup
		for i := range 10 {
			all.Go(func() {
				if err := insist(t.Context(), c, r, fmt.Sprint(i)); err != nil {
					t.Error(err)
				}
			})
		}
		all.Wait()
	})
}

func TestAFailingObjectPausesNoOtherButAFailingRegistryDoes(t *testing.T) {
	var down atomic.Bool
	f := &fake{first: func(r *http.Request) answer {
		if down.Load() || strings.Contains(r.URL.Path, "bad") {
			return says(http.StatusBadGateway, "")
		}
		return nil
	}}
	withFake(t, "502", f, func(t *testing.T, c *remote.Client, r remote.Repository) {
		for _, tag := range []string{"bad1", "bad2"} {
			if err := insist(t.Context(), c, r, tag); !remote.OfOneObject(err) {
				t.Errorf("%s: %v", tag, err)
			}
		}
		if _, _, err := c.Tagged(t.Context(), r, "good"); err != nil {
			t.Errorf("another tag: %v", err)
		}
		down.Store(true)
		err := insist(t.Context(), c, r, "good")
		if err == nil || remote.OfOneObject(err) || strings.Contains(err.Error(), "tries again") {
			t.Errorf("the whole registry fails: %v", err)
		}
	})
}

func TestTheAnswerOfAnotherHostIsNotThatOfTheRegistry(t *testing.T) {
	for name, page := range map[string]answer{
		"busy": says(http.StatusTooManyRequests, "<html>", "Retry-After", "60"), "down": says(http.StatusBadGateway, ""),
		"unreachable": fails(&net.OpError{Op: "dial", Err: syscall.ECONNREFUSED}), "silent": hangs, "cut": breaksOff,
		"other JSON": says(http.StatusOK, `{"message":"sign in"}`), "large": says(http.StatusOK, strings.Repeat(" ", 5<<20)),
		"loop": says(http.StatusFound, "", "Location", "/again"),
	} {
		f := &fake{first: func(r *http.Request) answer {
			if r.URL.Host == "pages.test" {
				return page
			}
			if strings.Contains(r.URL.Path, "/referrers/") || strings.HasSuffix(r.URL.Path, "/away") {
				return says(http.StatusSeeOther, "", "Location", "https://pages.test/page")
			}
			return nil
		}}
		withFake(t, name, f, func(t *testing.T, c *remote.Client, r remote.Repository) {
			for range 4 { // the other host gets a pause
				if all, err := c.Referrers(t.Context(), r, digest.FromString("image")); err != nil || len(all) != 1 {
					t.Errorf("got %v (%v), want the referrer of the tag", all, err)
				}
			}
			if name != "busy" {
				return
			}
			_, _, err := c.Tagged(t.Context(), r, "away")
			if _, failing := c.Outage("r.test"); failing || err == nil ||
				!strings.Contains(err.Error(), "redirects to pages.test, which returned 429") {
				t.Errorf("outage %v, error %v", failing, err)
			}
		})
	}
}

func TestAnExpiredTokenIsRenewedOnce(t *testing.T) {
	for name, expired := range map[string]answer{
		"403": says(http.StatusForbidden, ""), "401 without a challenge": says(http.StatusUnauthorized, ""),
		"NAME_UNKNOWN": says(http.StatusNotFound, `{"errors":[{"code":"NAME_UNKNOWN"}]}`),
	} {
		f := &fake{expired: expired, first: func(r *http.Request) answer {
			if strings.HasSuffix(r.URL.Path, "none") {
				return expired
			}
			return nil
		}}
		withFake(t, name, f, func(t *testing.T, c *remote.Client, r remote.Repository) {
			for _, tag := range []string{"1", "2", "sha256-1.sig"} {
				if _, err := c.Resolve(t.Context(), r, tag); err != nil {
					t.Errorf("HEAD %s: %v", tag, err)
				}
				f.tokens.Add(1)
				if _, _, err := c.Tagged(t.Context(), r, "1"); err != nil {
					t.Errorf("GET: %v", err)
				}
				wait.For(t.Context(), time.Minute)
				f.tokens.Add(1)
			}
			for _, tag := range []string{"none", "sha256-1.none"} { // only the first is worth a token
				before := f.tokens.Load()
				_, _, err := c.Tagged(t.Context(), r, tag)
				if issued := f.tokens.Load() - before; err == nil || (issued == 1) != (tag == "none") || issued > 1 {
					t.Errorf("%s: %d new tokens, %v", tag, issued, err)
				}
			}
		})
	}
}

func TestARefusedLoginIsKnownUntilOneIsAccepted(t *testing.T) {
	no := says(http.StatusUnauthorized, `{"errors":[{"code":"UNAUTHORIZED","message":"no"}]}`)
	for name, basic := range map[string]bool{"tokens": false, "basic": true} {
		f := &fake{first: func(r *http.Request) answer {
			_, password, _ := r.BasicAuth()
			switch checked := r.URL.Path == "/token" || basic; {
			case basic && r.URL.Path == "/v2/" && password != "right":
				return says(http.StatusUnauthorized, "", "WWW-Authenticate", `Basic realm="r"`)
			case strings.Contains(r.URL.Path, "/mistyped/"):
				return no
			case checked && password != "right" && (password != "" || !strings.Contains(r.URL.String(), "public")):
				return no
			}
			return nil
		}}
		withFake(t, name, f, func(t *testing.T, c *remote.Client, _ remote.Repository) {
			const wrong = "401 Unauthorized: UNAUTHORIZED: no; correct the credentials in Secret pull"
			wantRefusal(t, c, "app", "", "add credentials for this registry to the pull secret")
			wantRefusal(t, c, "app", "wrong", wrong)
			wantRefusal(t, c, "public", "wrong", wrong)
			wantRefusal(t, c, "app", "right", "")
			wantRefusal(t, c, "mistyped", "right", "")
			wantRefusal(t, c, "mistyped", "", "")
		})
	}
}

func TestADeletedRepositoryBlamesNoLogin(t *testing.T) {
	for _, password := range []string{"", "right"} {
		for _, deniedAt := range []string{"/v2/team/gone/", "/token"} {
			var deleted, expired atomic.Bool
			f := &fake{first: func(r *http.Request) answer {
				gone := deleted.Load() && strings.HasPrefix(r.URL.Path, deniedAt) && strings.Contains(r.URL.String(), "gone")
				if gone || expired.Load() && r.URL.Path != "/v2/" {
					return says(http.StatusUnauthorized, "")
				}
				return nil
			}}

			withFake(t, password+deniedAt, f, func(t *testing.T, c *remote.Client, _ remote.Repository) {
				r := remote.Repository{Name: "r.test/team/gone", Insecure: true}
				if password != "" {
					secret, _ := remote.WithLogin(nil, "r.test", "ann", password)
					r.Logins, _ = remote.ReadKeyring(secret)
				}
				blames := func() bool {
					wait.For(t.Context(), time.Hour) // the session ends
					_, _, err := c.Tagged(t.Context(), r, "1")
					if (err != nil) != deleted.Load() {
						t.Fatalf("deleted: %v, error: %v", deleted.Load(), err)
					}
					o, _ := c.Outage("r.test")
					return o.Refused
				}

				blames()
				if deleted.Store(true); blames() {
					t.Error("a deleted repository counts as a refused login")
				}
				if expired.Store(true); password != "" && !blames() {
					t.Error("an expired password does not count")
				}
			})
		}
	}
}

// wantRefusal reads a tag with a password, and compares the end of the refusal afterwards. "" means no refusal.
func wantRefusal(t *testing.T, c *remote.Client, repository, password, want string) {
	t.Helper()
	r := remote.Repository{Name: "r.test/team/" + repository, Insecure: true}
	if password != "" {
		r.Logins, _ = remote.ReadKeyring(map[string][]byte{
			".dockercfg": fmt.Appendf(nil, `{"r.test": {"username": "ann", "password": %q}}`, password),
		})
		r.Logins.In("Secret pull")
	}
	_, _, err := c.Tagged(t.Context(), r, "1")
	if e, is := errors.AsType[*remote.Error](err); is && strings.Contains(e.Remedy(), "pull secret") != (want != "") {
		t.Errorf("%s with %q: %s", repository, password, e.Remedy())
	}
	if o, is := c.Outage("r.test"); is != (want != "") || o.Refused != is || !strings.HasSuffix(o.Error, want) {
		t.Errorf("%s with %q: %+v, want %q", repository, password, o, want)
	}
}

func TestAnUnknownCAIsSaidWithTheRemedyAndWithoutAPause(t *testing.T) {
	var trusted atomic.Bool
	f := &fake{first: func(*http.Request) answer {
		if trusted.Load() {
			return says(http.StatusOK, signed)
		}
		return fails(&tls.CertificateVerificationError{Err: x509.UnknownAuthorityError{}})
	}}
	withFake(t, "CA", f, func(t *testing.T, c *remote.Client, _ remote.Repository) {
		r := remote.Repository{Name: "own.test:5000/team/app"}
		for range 5 {
			_, _, err := c.Tagged(t.Context(), r, "1")
			if o, _ := c.Outage("own.test:5000"); err == nil || remote.Temporary(err) || o.Error != err.Error() ||
				!strings.HasSuffix(err.Error(), "unknown authority; trust own.test:5000") {
				t.Errorf("error %v, outage %v", err, o)
			}
		}
		trusted.Store(true)
		if _, _, err := c.Tagged(t.Context(), r, "1"); err != nil {
			t.Errorf("with the CA: %v", err)
		}
	})
}
