package problem

import (
	"regexp"
	"strings"

	"skerry.dev/skerry/appliance/lazy"
)

// This file is the adapter for the sentences of release 1.11.0, which sends no causes. It also reads stored texts
// and lists of notes, because they have no field for a cause. No other code may search a message of Skerry
// (ADR 308).

// These are the causes, each with the pattern of its frozen sentence.
//
//nolint:gochecknoglobals // never written
var (
	CauseAdminsOnly       = newCause("AdminsOnly", `may not administer this registry$`)
	CauseObjectChanged    = newCause("ObjectChanged", `has resourceVersion [1-9]\d* now`)
	CauseObjectDeleted    = newCause("ObjectDeleted", `has resourceVersion 0 now`)
	CauseOnlyCopy         = newCause("OnlyCopy", `has the only copy of`)
	CauseUnknownField     = newCause("UnknownField", `^bad request: json: unknown field `)
	CauseUnknownOperation = newCause("UnknownOperation", `operation; use the skerry program of its version$`)
	CauseFirstScan        = newCause("FirstScan", `after the start\. Deletion waits for the result\.$`)
	CauseBackupForked     = newCause("BackupForked", `^A copy of this registry has used `)
	CauseCheckFailed      = newCause("CheckFailed", `^cannot connect to the endpoint: `)
	CauseDuplicateNode    = newCause("DuplicateNode", `^(tls: )?another process runs with the same identity`)
	CauseEmptyIndex       = newCause("EmptyIndex", `the repository has none of the images of this index`)
	CauseMayFail          = newCause("MayFail", `^warning: `)
	CauseNodeBusy         = newCause("NodeBusy", `^this node (is closing$|does not serve this protocol yet)`)
	CauseNodeRemoved      = newCause("NodeRemoved", `removed from the cluster: give it a new data directory`)
	CauseNoNamespace      = newCause("NoNamespace", `^the cluster has no namespace`)
	CauseNoSecret         = newCause("NoSecret", `run skerry secret create`)
	CauseStreamFailing    = newCause("StreamFailing", `^every attempt fails`)
	CauseStreamImpossible = newCause("StreamImpossible", `^no image stream can have it`)
	CauseStreamLocked     = newCause("StreamLocked", `^the image stream has another owner`)
	CauseStreamTooLarge   = newCause("StreamTooLarge", `^the image stream or the image is too large`)
	CauseTagOvertaken     = newCause("TagOvertaken", `^another client has changed the tag while the image was scanned`)
	CauseUnchecked        = newCause("Unchecked", `^(not checked|left out): `)
	CauseUpstreamAway     = newCause("UpstreamAway", `upstream`)        // in the header Warning of a 503
	CauseUpstreamUnasked  = newCause("UpstreamUnasked", `its upstream`) // in the header Warning of a 404
)

//nolint:gochecknoglobals // only the declarations in this file write it
var causePatterns = map[Cause]func() *regexp.Regexp{}

func newCause(c Cause, pattern string) Cause {
	causePatterns[c] = lazy.Regexp(pattern)
	return c
}

// Cut returns the text before and after the frozen sentence, like [strings.Cut]. c must be a cause of this file.
func (c Cause) Cut(text string) (before, after string, found bool) {
	at := causePatterns[c]().FindStringIndex(text)
	if at == nil {
		return text, "", false
	}
	return text[:at[0]], text[at[1]:], true
}

// In reports whether a text has the frozen sentence of the cause. Use it only for a text that comes without a cause.
func (c Cause) In(text string) bool { return causePatterns[c]().MatchString(text) }

// CauseIn returns the cause of a failure of release 1.11.0, which has only a message, or "". Remove in 1.13.0.
func CauseIn(message string) Cause {
	for _, c := range []Cause{
		CauseUnknownField, CauseUnknownOperation, CauseAdminsOnly, CauseObjectChanged, CauseObjectDeleted, CauseOnlyCopy,
	} {
		if c.In(message) {
			return c
		}
	}
	return ""
}

// NodeIn returns the node that a message about integrity names, or "".
func NodeIn(message string) string {
	rest, named := strings.CutPrefix(message, "Node ")
	if !named {
		return ""
	}
	node, _, _ := strings.Cut(rest, " ")
	return node
}

// clauseText matches the text of a clause, which ends at a semicolon, a full stop or the end of its line.
const clauseText = `(?:[^;.\n]|\.[^\s;])*`

// commandClause matches a later clause of a message that names a skerry command or a flag.
var commandClause = lazy.Regexp(`[;.] ` + clauseText + `(?:\bskerry [a-z]|\B--[a-z])` + clauseText)

// commandWithPage matches a command whose work the console can do.
var commandWithPage = lazy.Regexp(`\bskerry (?:copy|deleted|disk|gc|get|import|ls|prune|role|show|token|upstream|` +
	`user|webhook|cluster members|rollout (?:history|list|show)|site list|tag history)\b`)

// ForConsole returns a message with the console's words for each remedy. It omits further advice about flags, and
// about commands whose work the console can do. Other commands stay, because they are the only remedy.
func ForConsole(message string, remedies []Remedy, words func(Remedy) string) string {
	var pairs []string
	for _, r := range remedies {
		pairs = append(pairs, r.Text, words(r))
	}
	message = strings.NewReplacer(pairs...).Replace(message)

	return commandClause().ReplaceAllStringFunc(message, func(clause string) string {
		if strings.Contains(clause, "skerry ") && !commandWithPage().MatchString(clause) {
			return clause
		}
		return ""
	})
}
