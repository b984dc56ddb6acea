package console

import (
	"net/http"
	"net/url"
	"strings"

	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/appliance/oci/fileset"
)

// Sessions lets a browser read files with the session of the console.
type Sessions struct{ Authority *auth.Authority }

// Resume returns r with the login of its session, or r itself if it has no valid session. Only pages of the console
// renew a session.
func (s Sessions) Resume(r *http.Request) *http.Request {
	at, known := s.Authority.Address(r)
	v := pageRequest{r: r, secure: known && at.Scheme == "https"}
	_, sealed := v.session()
	in, _, err := s.Authority.Resume(r, sealed)
	if err != nil {
		return r
	}
	return in
}

// SignIn returns the path of the sign-in page, which leads back to the file that r asks for.
func (Sessions) SignIn(r *http.Request) string {
	return signInPath + "?" + url.Values{"to": {r.URL.EscapedPath()}}.Encode()
}

// fileAt returns the clean path of the file that u names. It returns false if u names no file of this registry.
func fileAt(u *url.URL) (string, bool) {
	rest, is := strings.CutPrefix(u.Path, fileset.Root)
	a, err := fileset.Parse(rest)
	if !is || err != nil {
		return "", false
	}
	return fileset.Path(a.Image(), a.Name), true
}
