package console

import (
	"errors"
	"strings"

	"skerry.dev/skerry/appliance/lazy"
)

// clauseText matches the text of a clause, which ends at a semicolon, a full stop or the end of its line.
const clauseText = `(?:[^;.\n]|\.[^\s;])*`

// commandClause matches a later clause of a message that names a skerry command or a flag.
var commandClause = lazy.Regexp(`[;.] ` + clauseText + `(?:\bskerry [a-z]|\B--[a-z])` + clauseText)

// withoutCommand returns a message of the control API for the reader of a form. If the console can do what the message
// advises, the result says how. Other advice about commands and flags is removed.
func withoutCommand(message string) string {
	message = strings.NewReplacer(
		"an administrator can save the certificate as ca.crt and run: ",
		"add it as an upstream or open its Connection, and fill in CA certificate; ",
		"change it with skerry upstream edit, or add --replace", "change it, or enter another Name",
		"run skerry upstream create NAME --registry ", "enter a Name for ",
		"run skerry upstream create with that HOST:PORT", "enter that HOST:PORT as the Address",
		"run skerry upstream create ", "enter the Address ",
		"select tags with --tags 'v1.*'", "select tags in the field Tags",
		"in installation-pull-secrets, or", "under Connection of its upstream, or",
		"not look like a TLS handshake", "not look like a TLS handshake; if it uses plain HTTP, allow that for its upstream",
		"add it with --platform", "add it to Platforms",
		"copy the image with skerry cp or oc tag", "use Copy on the page of the image",
		", for example with skopeo copy --format oci", " to the OCI format",
	).Replace(message)
	return commandClause().ReplaceAllString(message, "")
}

// inFormWords is [inWords] with [withoutCommand].
func inFormWords(err error) string { return inWords(errors.New(withoutCommand(err.Error()))) }
