package problem

import (
	"regexp"
	"strings"

	"skerry.dev/skerry/appliance/lazy"
)

// An Action is a kind of [Remedy]. Programs read it, so a released one never changes.
type Action string

// These are the actions, each with its words for the command line. {} stands for the object. Only this table has these
// words, so they can change. If the words of two actions begin alike, the longer ones must come first.
//
//nolint:gochecknoglobals // never written
var (
	TrustCA          = newAction("TrustCA", "an administrator can save the certificate as ca.crt and run: ")
	EditUpstream     = newAction("EditUpstream", "change it with skerry upstream edit {}, or add --replace")
	NameUpstream     = newAction("NameUpstream", "run skerry upstream create NAME --registry '{}'")
	UseConnector     = newAction("UseConnector", "run skerry upstream create with that HOST:PORT")
	CreateUpstream   = newAction("CreateUpstream", "run skerry upstream create {}")
	SelectTags       = newAction("SelectTags", "select tags with --tags 'v1.*'")
	StoreCredentials = newAction("StoreCredentials", "in installation-pull-secrets, or")
	AllowPlainHTTP   = newAction("AllowPlainHTTP", "not look like a TLS handshake") // Go writes these words
	AddPlatform      = newAction("AddPlatform", "add it with --platform")
	CopyImage        = newAction("CopyImage", "copy the image with skerry cp or oc tag")
	ConvertImage     = newAction("ConvertImage", ", for example with skopeo copy --format oci")
	EditRollout      = newAction("EditRollout", "run skerry rollout edit {}")
	ResumeRollout    = newAction("ResumeRollout", "run skerry rollout resume {}")
	UndoRollout      = newAction("UndoRollout", "run skerry rollout undo {}")
	UnpinRollout     = newAction("UnpinRollout", "run skerry rollout unpin {}")
	ImportImage      = newAction("ImportImage", "or run skerry import")
	ForceRemoval     = newAction("ForceRemoval", "--force gives up")
)

// actionWords has the words of an action, and a pattern that finds them. Its group is the object.
type actionWords struct {
	action  Action
	words   string
	pattern func() *regexp.Regexp
}

//nolint:gochecknoglobals // only the declarations in this file write it
var actions []actionWords

func newAction(a Action, words string) Action {
	const name, quoted = `(\w(?:[\w.:-]*\w)?)`, `'([^']*)'` // a name is no flag
	pattern := strings.NewReplacer(`'\{\}'`, quoted, `\{\}`, name).Replace(regexp.QuoteMeta(words))
	actions = append(actions, actionWords{a, words, lazy.Regexp(pattern)})
	return a
}

// Actions returns all actions.
func Actions() (all []Action) {
	for _, a := range actions {
		all = append(all, a.action)
	}
	return all
}

// A Remedy is a step that a user can take after a failure.
type Remedy struct {
	Action Action `json:"action"`           // one word for programs, such as EditUpstream
	Object string `json:"object,omitempty"` // the name of the object to act on
	Text   string `json:"text"`             // the part of the message that describes the step for the command line
}

// For returns the remedy for an object, which is "" if the action needs none. Put it into an error with %w, and into a
// note with %s.
func (a Action) For(object string) Remedy {
	r := Remedy{Action: a, Object: object}
	for _, known := range actions {
		if known.action == a {
			r.Text = strings.Replace(known.words, "{}", object, 1)
		}
	}
	return r
}

// Error returns the text, so that a remedy can be a part of an error.
func (r Remedy) Error() string { return r.Text }

// RemediesOf returns the remedies that are parts of err.
func RemediesOf(err error) (all []Remedy) {
	switch err := err.(type) { //nolint:errorlint // errors.As would find only the first
	case Remedy:
		return []Remedy{err}
	case interface{ Unwrap() error }:
		return RemediesOf(err.Unwrap())
	case interface{ Unwrap() []error }:
		for _, part := range err.Unwrap() {
			all = append(all, RemediesOf(part)...)
		}
	}
	return all
}

// RemediesIn returns the remedies in a note or a stored message, which have no field for them.
func RemediesIn(text string) (all []Remedy) {
	for _, a := range actions {
		for _, match := range a.pattern().FindAllStringSubmatch(text, -1) {
			remedy := Remedy{Action: a.action, Text: match[0]}
			if len(match) > 1 {
				remedy.Object = match[1]
			}
			all = append(all, remedy)
		}
	}
	return all
}
