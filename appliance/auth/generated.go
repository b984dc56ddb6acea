package auth

import (
	"strings"

	"skerry.dev/skerry/appliance/lazy"
)

// IsGenerated reports whether the secret of an account is the hash of a result of [NewSecret], which cannot be guessed.
func IsGenerated(hash string) bool { return strings.HasPrefix(hash, schemeSHA256+"$") }

// generatedForm matches a result of [NewSecret], also with the name that a user has typed before it. It ignores letter
// case, because the names of logins are converted to lower case.
var generatedForm = lazy.Regexp(`(?i)[a-z2-7]{26,}`)

// hideGenerated removes a generated password that was sent as the name. The caller must have checked that no user or
// token has this name.
func (f *Failure) hideGenerated() {
	const hidden = "(a generated password)"
	if generatedForm().MatchString(f.Name) {
		f.Name = hidden
		f.Reason = generatedForm().ReplaceAllString(f.Reason, hidden) // the reason of a directory may have the name
	}
}
