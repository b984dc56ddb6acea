package remote

import (
	"net/http"
	"net/netip"
	"net/url"
	"strings"

	"skerry.dev/skerry/appliance/lazy"
)

// realmName is the domain of the names that the library gets instead of addresses. No request is sent to such a name.
const realmName = ".realm.invalid"

var realmURL = lazy.Regexp(`(?i)realm="https?://[^"]+"`)

// withNames sends a request with next. It shows the library a name if a token service has an address. The library
// refuses private addresses, even if the registry is on the same private network. [Network.refuse] decides that
// instead, because it knows the address of the registry.
func withNames(
	r *http.Request, next func(*http.Request) (*http.Response, error),
) (*http.Response, error) {
	to := r
	if name, is := strings.CutSuffix(r.URL.Hostname(), realmName); is {
		to = r.Clone(r.Context())
		to.URL.Host = shownAddress(name) + strings.TrimPrefix(r.URL.Host, r.URL.Hostname())
		to.Host = to.URL.Host
	}
	answer, err := next(to)
	if err != nil {
		return nil, err
	}
	challenges := answer.Header.Values("WWW-Authenticate")
	for i, text := range challenges {
		challenges[i] = realmURL().ReplaceAllStringFunc(text, func(realm string) string {
			key, at, _ := strings.Cut(strings.TrimSuffix(realm, `"`), `"`)
			return key + `"` + hideAddress(at, to.URL.Host) + `"`
		})
	}
	if to != r { // the library also checks where a token service redirects to
		answer.Request = r
		if at := answer.Header.Get("Location"); at != "" {
			answer.Header.Set("Location", hideAddress(at, ""))
		}
	}
	return answer, nil
}

// hideAddress replaces an address in a URL by a name below realmName. It keeps the address of the registry itself, by
// which the library recognizes that the registry uses plain HTTP.
func hideAddress(at, registry string) string {
	u, err := url.Parse(at)
	if err != nil || u.Host == registry {
		return at
	}
	ip, err := netip.ParseAddr(u.Hostname())
	if err != nil || ip.Zone() != "" {
		return at
	}
	port := u.Port()
	u.Host = strings.ReplaceAll(ip.String(), ":", "-") + realmName
	if port != "" {
		u.Host += ":" + port
	}
	return u.String()
}

// shownAddress returns the address that hideAddress has replaced by name.
func shownAddress(name string) string {
	if at := strings.ReplaceAll(name, "-", ":"); at != name {
		return "[" + at + "]"
	}
	return name
}
