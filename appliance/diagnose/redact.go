package diagnose

import (
	"encoding/base64"
	"encoding/json"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

// hidden stands in the place of a secret.
const hidden = "(hidden)"

// secretMin is the length from which on a known secret is searched. A shorter one would be found in ordinary words.
const secretMin = 4

// A redactor removes secrets from text.
type redactor struct {
	known    *strings.Replacer
	patterns []secretPattern
}

// A secretPattern finds secrets by their form.
type secretPattern struct {
	form *regexp.Regexp
	with string
}

// newRedactor returns a redactor for the known secrets, and for everything that has the form of one.
func newRedactor(secrets []string) redactor {
	var pairs []string
	longest := func(a, b string) int { return len(b) - len(a) } // a secret can begin with another one
	for _, s := range slices.SortedStableFunc(slices.Values(secrets), longest) {
		if len(s) < secretMin {
			continue
		}
		for _, form := range encodedForms(s) {
			pairs = append(pairs, form, hidden)
		}
	}
	return redactor{strings.NewReplacer(pairs...), secretPatterns()}
}

// Hide removes everything from a text that has the form of a secret, such as the password in a URL.
func Hide(text string) string { return string(newRedactor(nil).redact([]byte(text))) }

// encodedForms returns s as logs, JSON and URLs write it.
func encodedForms(s string) []string {
	quoted, text := strconv.Quote(s), []byte(nil)
	text, _ = json.Marshal(s) // never fails for a string
	return []string{
		s, quoted[1 : len(quoted)-1], string(text[1 : len(text)-1]), url.QueryEscape(s), url.PathEscape(s),
		base64.StdEncoding.EncodeToString([]byte(s)),
	}
}

// secretPatterns returns the forms of secrets that settings do not have: those of clients and upstreams in the log.
func secretPatterns() []secretPattern {
	const names = `password|passwd|secret|token|access_token|refresh_token|id_token|identitytoken|signature|credential|sig`
	form := func(text, with string) secretPattern { return secretPattern{regexp.MustCompile(text), with} }
	return []secretPattern{
		form(`(?s)-----BEGIN [A-Z ]*PRIVATE KEY-----.*?(-----END [A-Z ]*PRIVATE KEY-----|$)`, hidden),
		form(`://[^/?#\s"'<>\\]*@`, "://"+hidden+"@"), // the login in a URL
		form(`\b(Bearer|Basic|bearer|basic) [A-Za-z0-9._~+/-]{6,}=*`, "$1 "+hidden),
		form(`\beyJ[A-Za-z0-9_-]{8,}(\.[A-Za-z0-9_-]*)+`, hidden), // JWT
		form(`\b(skr_|skj1\.|sha256~|gh[a-z]_|github_pat_|glpat-|dckr_pat_)[A-Za-z0-9_.-]{6,}`, hidden),
		form(`(?i)((?:`+names+`)=)("(?:[^"\\]|\\.)*"|[^\s"&\\]+)`, "${1}"+hidden),     // in a query, or an attribute
		form(`(?i)("(?:`+names+`|auth)"\s*:\s*")(?:[^"\\]|\\.)+"`, "${1}"+hidden+`"`), // in JSON
	}
}

// redact returns text without secrets.
func (r redactor) redact(text []byte) []byte {
	s := r.known.Replace(string(text))
	for _, p := range r.patterns {
		s = p.form.ReplaceAllString(s, p.with)
	}
	return []byte(s)
}

// webhookURLs returns the URLs of webhooks without their schemes. Many services accept events from everybody who knows
// the path of such a URL.
func webhookURLs(store *meta.Store) (all []string) {
	if store == nil {
		return nil
	}

	stored, _ := store.Resources(resource.WebhookKind) // addObjects reports the error
	for _, r := range stored {
		var hook resource.WebhookObject
		if json.Unmarshal(r.Doc, &hook) != nil {
			continue
		}
		_, at, _ := strings.Cut(hook.Spec.URL, "://")
		if _, path, _ := strings.Cut(at, "/"); path != "" || strings.Contains(at, "?") {
			all = append(all, at)
		}
	}
	return all
}
