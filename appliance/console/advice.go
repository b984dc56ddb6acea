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

// commandWithPage matches a command whose work the console can do.
var commandWithPage = lazy.Regexp(`\bskerry (?:copy|deleted|disk|gc|get|import|ls|prune|role|show|token|upstream|` +
	`user|webhook|cluster members|rollout (?:history|list|show)|site list|tag history)\b`)

// withoutCommand returns a message of the control API for the reader of a form. If the console can do what the message
// advises, the result says how, or omits the advice. Other commands stay, because they are the only remedy.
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
		"run skerry rollout edit ", "change the rollout ",
		"run skerry rollout resume --restored", "run skerry rollout resume --restored", // no page does that
		"run skerry rollout resume ", "resume the rollout ",
		"run skerry rollout undo ", "choose Undo for the rollout ",
		"run skerry rollout unpin ", "unpin the rollout ",
		"or run skerry import", "or import it",
		"--force gives up", "skerry cluster remove can give up",
	).Replace(message)

	return commandClause().ReplaceAllStringFunc(message, func(clause string) string {
		if strings.Contains(clause, "skerry ") && !commandWithPage().MatchString(clause) {
			return clause
		}
		return ""
	})
}

// inFormWords is [inWords] with [withoutCommand].
func inFormWords(err error) string { return inWords(errors.New(withoutCommand(err.Error()))) }
