package remote

import (
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"html"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"

	"skerry.dev/skerry/appliance/lazy"
)

const (
	// hidden stands in the place of a secret.
	hidden = "(hidden)"
	// tokensMax is how many of its last tokens a session hides.
	tokensMax = 4
	// tokenMin is the length from which a user name counts as a token. Some registries take a token in that place.
	tokenMin = 20
)

// credential matches credentials by their form: the value of a header Authorization, a JSON Web Token, and the
// signature in the URL of a blob. The groups have the text in front of the credential.
var credential = lazy.Regexp(`(?i)(\b(?:Basic|Bearer) )[\w+/.~-]*[0-9][\w+/.~-]{7,}=*|\beyJ[\w-]{8,}\.[\w.-]+|` +
	`([?&][\w-]*(?:sig|signature|token|credential|password|secret)=)[^\s&"]+`)

// Hide returns a text that another program sent, without the secrets and without anything that has the form of a
// credential. It finds a secret also in base64, in hexadecimal, and escaped for URLs, JSON, Go or HTML. The caller must
// shorten the text only afterwards, because Hide does not find a part of a secret.
func Hide(text string, secrets ...string) string {
	var forms []string
	for _, s := range secrets {
		if s != "" {
			forms = append(forms, encodings(s)...)
		}
	}
	slices.SortFunc(forms, func(a, b string) int { return len(b) - len(a) }) // one form may contain another
	pairs := make([]string, 0, 2*len(forms))
	for _, form := range forms {
		pairs = append(pairs, form, hidden)
	}
	return credential().ReplaceAllString(strings.NewReplacer(pairs...).Replace(text), "${1}${2}"+hidden)
}

// encodings returns the forms in which a text may have a secret.
func encodings(secret string) []string {
	inJSON, _ := json.Marshal(secret) // never fails for a string
	quoted := strconv.Quote(secret)
	all := []string{
		secret, url.QueryEscape(secret), url.PathEscape(secret), html.EscapeString(secret),
		string(inJSON[1 : len(inJSON)-1]), quoted[1 : len(quoted)-1], hex.EncodeToString([]byte(secret)),
	}
	for _, e := range []*base64.Encoding{base64.StdEncoding, base64.URLEncoding} {
		text := e.EncodeToString([]byte(secret))
		all = append(all, text, strings.TrimRight(text, "="), url.QueryEscape(text))
		for skip := range min(len(secret), 3) { // inside a longer text, the groups of three bytes may begin anywhere
			if inner := secret[skip:]; len(inner) >= 6 {
				all = append(all, e.EncodeToString([]byte(inner[:len(inner)/3*3])))
			}
		}
	}
	return all
}

// secrets returns the parts of the login that errors must not have.
func (l Login) secrets() []string {
	a := l.auth
	all := []string{a.Password, a.Auth, a.IdentityToken, a.RegistryToken}
	if a.Username != "" {
		all = append(all, a.Username+":"+a.Password)
	}
	if len(a.Username) >= tokenMin {
		all = append(all, a.Username)
	}
	return all
}

// recentTokens are the last tokens that a session has sent. The zero value is empty. It is safe for concurrent use.
type recentTokens struct {
	mu   sync.Mutex // guards last
	last []string
}

// note records the token of a request, if it has one.
func (t *recentTokens) note(r *http.Request) {
	token, is := strings.CutPrefix(r.Header.Get("Authorization"), "Bearer ")
	if !is {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if !slices.Contains(t.last, token) {
		t.last = append(t.last[max(len(t.last)-tokensMax+1, 0):], token)
	}
}

// all returns a copy of the tokens.
func (t *recentTokens) all() []string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.Clone(t.last)
}
