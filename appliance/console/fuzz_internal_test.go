package console

import (
	"net/netip"
	"net/url"
	"path"
	"strings"
	"testing"
)

// FuzzPlace checks that a parsed path has no characters that a shell interprets, and that it survives a round trip.
func FuzzPlace(f *testing.F) {
	for _, seed := range []string{
		"web/", "web/shop", "web/shop:1", "web/shop:x;y@sha256:" + strings.Repeat("a", 64), "a/b/", "web/shop:$(x)", "@", ":",
	} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		p, err := parsePlace(text)
		if err != nil {
			return
		}
		if strings.ContainsAny(p.namespace+p.name(), "\"\\'`$&|;<>() \t\r\n") {
			t.Errorf("%q is %+v", text, p)
		}
		if again, err := parsePlace(p.name()); p.reference != "" && (err != nil || again != p) {
			t.Errorf("%q is %+v, and then %+v, %v", text, p, again, err)
		}
	})
}

// FuzzInside checks that no link leads out of the console.
func FuzzInside(f *testing.F) {
	for _, seed := range []string{
		"/console/images/?q=1", "//other.example/console/", "/console/../v2/", "/console/%2e%2e/", `/console/\x`,
	} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, to string) {
		u, err := url.Parse(safeRedirectPath(to))
		if err != nil || u.Scheme != "" || u.Host != "" || !strings.HasPrefix(path.Clean(u.Path)+"/", root) {
			t.Errorf("%q leads to %q, %v", to, safeRedirectPath(to), err)
		}
	})
}

// FuzzOCLogin checks that the code for oc stays on the computer of the user.
func FuzzOCLogin(f *testing.F) {
	for _, seed := range []string{
		"http://127.0.0.1:4711/callback", "http://[::1]:1/callback", "http://127.0.0.1@other.example/callback",
		"http://127.0.0.1:1;x/callback", "http://127.0.0.1.other.example/callback",
	} {
		f.Add(seed, "a&b#c")
	}
	f.Fuzz(func(t *testing.T, back, state string) {
		l, err := ocLoginAsked(url.Values{
			"redirect_uri": {back}, "state": {state}, "code_challenge": {"c"}, "code_challenge_method": {"S256"},
			"response_type": {"code"},
		})
		if err != nil {
			return
		}
		u, err := url.Parse(l.callbackURL("code", "secret"))
		if err != nil {
			t.Fatal(err)
		}
		if ip, _ := netip.ParseAddr(u.Hostname()); !ip.IsLoopback() || u.Query().Get("state") != state {
			t.Errorf("%q leads to %s", back, u)
		}
	})
}

// FuzzMemberKey checks that a grant survives a round trip through the key of its member.
func FuzzMemberKey(f *testing.F) {
	f.Add("role=registry-viewer&kind=User&subject=a%26b&on=web")
	f.Add("role=%zz;on")
	f.Fuzz(func(t *testing.T, key string) {
		g, _ := grantOf(key) // g is empty after an error
		if again, err := grantOf(teamMember{Grant: g}.Key()); err != nil || again != g {
			t.Errorf("%q is %+v, and then %+v, %v", key, g, again, err)
		}
	})
}
