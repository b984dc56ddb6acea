package peer_test

import (
	"bufio"
	"context"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/cluster/peer"
	"skerry.dev/skerry/tls"
)

// knowing gives a node a secret, and something to say.
func knowing(secret peer.Secret) func(*peer.Config) {
	return func(c *peer.Config) {
		c.Secret = func() peer.Secret { return secret }
		c.Hello = func(context.Context) (peer.Hello, error) {
			return peer.Hello{Server: "a.disk1", Name: "a", Expect: 3, Sees: []string{"a.disk1"}}, nil
		}
	}
}

func strangers(address string) peer.Dial {
	return func(ctx context.Context) (net.Conn, error) { return tls.DialBound(ctx, address) }
}

// enter tries both things that a secret is good for.
func enter(t *testing.T, address string, secret peer.Secret) (peer.Admission, error) {
	t.Helper()
	_, err := peer.Meet(t.Context(), strangers(address), secret, sentinels()...)
	a, err2 := peer.JoinKnowing(t.Context(), strangers(address), secret, applicant(), sentinels()...)
	if (err == nil) != (err2 == nil) {
		t.Errorf("meet: %v, join: %v", err, err2)
	}
	return a, errors.Join(err, err2)
}

// TestWhoKnowsTheSecretIsLetIn joins by the leader, and by another node, which tells it.
func TestWhoKnowsTheSecretIsLetIn(t *testing.T) {
	secret := peer.Secret(rand.Text())
	a := newNode(t, t.TempDir(), "a.disk1", knowing(secret))
	b := a.beside("b.disk2", knowing(secret))
	b.joins.leader = a
	for _, asked := range []*node{a, b} {
		got, err := enter(t, asked.at.Address, secret)
		if err != nil || got.ID != 2 || got.Cluster != "cluster-1" {
			t.Errorf("%+v, %v", got, err)
		}
	}
	h, err := peer.Meet(t.Context(), strangers(a.at.Address), secret)
	if err != nil || h.Name != "a" || h.Expect != 3 || len(h.Sees) != 1 {
		t.Errorf("%+v, %v", h, err)
	}
	if log := a.log.String() + b.log.String(); strings.Contains(log, string(secret)) ||
		!strings.Contains(log, "token=cluster-secret") {
		t.Errorf("log:\n%s", log)
	}
}

func TestTheMarksOfAnEditorAreNoPartOfTheSecret(t *testing.T) {
	const bare = "0123456789abcdefghijklmnopqrstuv"
	wide := "\xfe\xff\x00" + strings.Join(strings.Split(bare+"\r\n", ""), "\x00")
	all := []peer.Secret{bare, "\ufeff" + bare + "\r\n", bare + "\u200b", peer.Secret(wide)}
	for _, has := range all[:2] {
		a := newNode(t, t.TempDir(), "a.disk1", knowing(has))
		for _, shows := range all {
			if _, err := peer.Meet(t.Context(), strangers(a.at.Address), shows); err != nil {
				t.Errorf("%q asks %q: %v", shows, has, err)
			}
		}
	}
	a := newNode(t, t.TempDir(), "a.disk1", knowing(peer.Secret(strings.Repeat("\u200b", 20)+"short")))
	if _, err := peer.Meet(t.Context(), strangers(a.at.Address), "short"); !errors.Is(err, peer.ErrSecretWrong) {
		t.Errorf("a short rest: %v", err)
	}
}

func TestTheFirstProofIncludesTheMarks(t *testing.T) {
	const marked = "\ufeff0123456789abcdefghijklmnopqrstuv"
	proof := func(says string) string {
		mac := hmac.New(sha256.New, []byte(marked))
		mac.Write([]byte("skerry-join/1 " + says + "\x00binding"))
		return hex.EncodeToString(mac.Sum(nil))
	}
	here, there := net.Pipe()
	defer there.Close()
	go func() { // ends with the connection
		r, err := http.ReadRequest(bufio.NewReader(there))
		if err != nil {
			return
		}
		_, _ = io.Copy(io.Discard, r.Body)
		answer := "403 Forbidden"
		if r.Header.Get("Skerry-Proof") == proof("asks") {
			answer = "200 OK\r\nSkerry-Proof: " + proof("answers")
		}
		const hello = `{"server":"a.disk1","name":"a"}`
		_, _ = fmt.Fprintf(there, "HTTP/1.1 %s\r\nContent-Length: %d\r\n\r\n%s", answer, len(hello), hello)
	}()
	dial := func(context.Context) (net.Conn, error) { return boundPipe{here}, nil }
	if _, err := peer.Meet(t.Context(), dial, marked+"\r\n"); err != nil {
		t.Error(err)
	}
}

type boundPipe struct{ net.Conn }

func (boundPipe) Binding() ([]byte, error) { return []byte("binding"), nil }

func TestWhoDoesNotKnowTheSecretIsNot(t *testing.T) {
	a := newNode(t, t.TempDir(), "a.disk1", knowing(peer.Secret(rand.Text())))
	none := a.beside("n.disk2", knowing(""))
	if _, err := enter(t, a.at.Address, peer.Secret(rand.Text())); !errors.Is(err, peer.ErrSecretWrong) {
		t.Errorf("another secret: %v", err)
	}
	if _, err := enter(t, none.at.Address, peer.Secret(rand.Text())); !errors.Is(err, peer.ErrSecretNone) {
		t.Errorf("a node without one: %v", err)
	}
	// What a member says to the leader, said by somebody else.
	for _, proof := range []string{"seen", "", strings.Repeat("0", 64)} {
		c, err := tls.DialBound(t.Context(), a.at.Address)
		if err != nil {
			t.Fatal(err)
		}
		body := `{"member":{"server":"x.disk9","name":"x","address":"x:1","role":"full","version":"v1"},"proven":true}`
		req, err := http.NewRequestWithContext(t.Context(), http.MethodPost, "http://a/peer/v1/join", strings.NewReader(body))
		if err != nil {
			t.Fatal(err)
		}
		req.Header.Set("Skerry-Proof", proof)
		req.Header.Set("Skerry-Hop", "1")
		transport := &http.Transport{DialContext: func(context.Context, string, string) (net.Conn, error) { return c, nil }}
		resp, err := transport.RoundTrip(req)
		if err != nil || resp.StatusCode/100 != 4 {
			t.Errorf("%q: %v, %v", proof, resp, err)
		}
		_ = c.Close()
	}
	if len(a.joins.members)+len(none.joins.members) > 0 {
		t.Errorf("registered all the same: %v", a.joins.members)
	}
	if !strings.Contains(a.log.String(), "another cluster secret") {
		t.Errorf("log:\n%s", a.log)
	}
}

// TestNobodyInTheMiddleGainsAnything has one pass everything on, and one return what it got.
func TestNobodyInTheMiddleGainsAnything(t *testing.T) {
	secret := peer.Secret(rand.Text())
	a := newNode(t, t.TempDir(), "a.disk1", knowing(secret))
	passed := 0
	middle := a.bare("m.disk3", http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		c, err := tls.DialBound(r.Context(), a.at.Address)
		if err != nil {
			t.Error(err)
			return
		}
		defer func() { _ = c.Close() }()
		transport := &http.Transport{DialContext: func(context.Context, string, string) (net.Conn, error) { return c, nil }}
		r = r.Clone(r.Context())
		r.URL.Scheme, r.URL.Host, r.RequestURI = "http", "a", ""
		resp, err := transport.RoundTrip(r)
		if err != nil {
			t.Error(err)
			return
		}
		b, _ := io.ReadAll(resp.Body)
		if resp.StatusCode != http.StatusForbidden || strings.Contains(string(b), "caKey") {
			t.Errorf("the middle gets %d %s", resp.StatusCode, b)
		}
		passed++
		w.Header().Set("Skerry-Error", resp.Header.Get("Skerry-Error"))
		w.WriteHeader(resp.StatusCode)
	}))
	if _, err := enter(t, middle.Address, secret); !errors.Is(err, peer.ErrSecretWrong) || passed != 2 {
		t.Errorf("%d passed on: %v", passed, err)
	}
	mirror := a.bare("r.disk4", http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Skerry-Proof", r.Header.Get("Skerry-Proof"))
		_, _ = io.WriteString(w, `{"server":"r","id":1,"caCert":"YQ==","caKey":"YQ==","members":[{}]}`)
	}))
	if _, err := enter(t, mirror.Address, secret); !errors.Is(err, peer.ErrSecretWrong) {
		t.Errorf("its own proof came back: %v", err)
	}
}
