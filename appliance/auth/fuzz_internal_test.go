package auth

import (
	"encoding/json"
	"net/http"
	"net/netip"
	"strings"
	"testing"

	"skerry.dev/skerry/meta"
)

// FuzzProxyHeaders checks that no header puts anything but a host into challenges and commands, and that only trusted
// proxies name the client.
func FuzzProxyHeaders(f *testing.F) {
	f.Add("registry.example:5000", "a.example, b.example", "192.0.2.1, 10.0.0.2", `for="[2001:db8::1]:80";proto=https`)
	f.Add("[::1]:5000", "", "unknown", `host="x;touch$(y)";for=_hidden,,;=`)
	f.Add("a';b&c", "a\",realm=\"`b` c", "[::ffff:10.0.0.1%eth0]", "")
	front, err := NewFront(nil, []string{"10.0.0.0/8"})
	if err != nil {
		f.Fatal(err)
	}
	f.Fuzz(func(t *testing.T, host, named, hops, forwarded string) {
		for remote, trusted := range map[string]bool{"10.0.0.1:1": true, "192.0.2.9:1": false} {
			r := front.Original(&http.Request{Host: host, RemoteAddr: remote, Header: http.Header{
				"X-Forwarded-Host": {named}, "X-Forwarded-For": {hops}, "Forwarded": {forwarded},
			}})
			if at, _ := front.address(r); strings.ContainsAny(at.Host, "\"\\'`$&|;<>() \t\r\n/@") {
				t.Errorf("the host is %q", at.Host)
			}
			if !trusted && (r.RemoteAddr != remote || r.Host != host) {
				t.Errorf("a client calls itself %q at %q", r.RemoteAddr, r.Host)
			}
		}
	})
}

// FuzzFrontSettings checks that an accepted URL names its own host, and that an accepted proxy is a network.
func FuzzFrontSettings(f *testing.F) {
	for _, seed := range []string{
		"https://Registry.example:443/", "http://[::1]:80", `https://a"b`, "https://u@h", "10.0.0.1/8", "::ffff:10.0.0.1",
	} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if urls, err := ParsePublicURLs([]string{text}); err == nil && !(&Front{urls: urls}).Has(urls[0].Host) {
			t.Errorf("%q becomes %s", text, urls[0])
		}
		if all, err := ParseProxies([]string{text}); err == nil && all[0] != netip.MustParsePrefix(all[0].String()) {
			t.Errorf("%q becomes %s", text, all[0])
		}
	})
}

// FuzzIssuerDocuments checks that the keys of an issuer are public, and that its claims yield no reserved names.
func FuzzIssuerDocuments(f *testing.F) {
	for _, seed := range []string{
		`{"kty":"OKP","crv":"Ed25519","x":"11qYAYKxCrfVS_7TyWQHOg7hcvPapiMlrwIaaPcHURo","x5c":[1]}`, `{"kty":"oct","k":"AA"}`,
		`{"sub":"ann","groups":["dev","system:masters"]}`, `{"sub":"token:ci"}`, `{"sub":"a","groups":"system:x"}`, "null",
	} {
		f.Add([]byte(seed))
	}
	o := &OIDC{cfg: OIDCConfig{UsernameClaim: "sub", GroupsClaim: "groups"}}
	f.Fuzz(func(t *testing.T, doc []byte) {
		if keys, err := publicKeys([]json.RawMessage{doc}); err == nil {
			if _, secret := keys.PublicKeys[0].([]byte); secret {
				t.Errorf("%s is a key for HMAC", doc)
			}
		}
		var c map[string]json.RawMessage
		_ = json.Unmarshal(doc, &c) // after an error, the claims are empty
		u, err := o.user(c)
		for _, name := range append(u.groups, u.name) {
			if err == nil && (name == "" || strings.HasPrefix(name, reserved) || strings.HasPrefix(u.name, robots)) {
				t.Errorf("%s names %q", doc, name)
			}
		}
	})
}

// FuzzCookie checks that only this registry makes sessions and codes.
func FuzzCookie(f *testing.F) {
	a, err := New(Config{Key: []byte(strings.Repeat("k", keyMin))})
	if err != nil {
		f.Fatal(err)
	}
	for _, seed := range []string{"", "AAAA", "=", a.Seal(useAttempt, []byte("{}")), a.Seal(useSession, []byte("["))} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if _, ok := a.unsealSession(text); ok {
			t.Errorf("%q is a session", text)
		}
		if _, _, err := a.Redeem(t.Context(), text, text); err == nil {
			t.Errorf("%q is a code", text)
		}
	})
}

// FuzzStoredHash checks that a token keeps its owner, and that no hash matches an unrelated secret.
func FuzzStoredHash(f *testing.F) {
	secret, _ := NewToken()
	for _, seed := range []string{"", "owned$YW5u$sha256$$AAAA", "owned$!$", "sha256$$", sha256Hash(nil, "x")} {
		f.Add(seed, "ann$")
	}
	f.Fuzz(func(t *testing.T, hash, owner string) {
		if got := OwnerOf(meta.Token{Secret: Owned(hash, owner)}); got != owner {
			t.Errorf("the token of %q belongs to %q", owner, got)
		}
		if sum, ok := tokenSum(hash); matchesFast(hash, secret) || !ok && sum != [32]byte{} {
			t.Errorf("%q is the hash of a secret", hash)
		}
	})
}
