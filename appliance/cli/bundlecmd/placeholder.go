package bundlecmd

import (
	"regexp"

	"skerry.dev/skerry/appliance/cli/cmdutil"
	"skerry.dev/skerry/appliance/lazy"
)

// placeholderRepository matches a repository of [cmdutil.ThisRegistry] in a message.
var placeholderRepository = lazy.Regexp(`(^|[\s("])` + regexp.QuoteMeta(cmdutil.ThisRegistry) + `/([\w./-]*\w)`)

// withoutPlaceholder rewrites a message that names [cmdutil.ThisRegistry], which is not a real host.
func withoutPlaceholder(message string) string {
	return placeholderRepository().ReplaceAllString(message, "${1}${2} in this registry")
}

// hidePlaceholders applies [withoutPlaceholder] to lists of messages, in place.
func hidePlaceholders(lists ...[]string) {
	for _, messages := range lists {
		for i, message := range messages {
			messages[i] = withoutPlaceholder(message)
		}
	}
}

// A sourceError is a failure to read images. Its text does not have the placeholder host.
type sourceError struct{ err error }

// Error implements error.
func (e sourceError) Error() string { return withoutPlaceholder(e.err.Error()) }

// Unwrap returns the cause.
func (e sourceError) Unwrap() error { return e.err }
