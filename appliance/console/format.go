package console

import (
	"cmp"
	"strings"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/meta"
)

// The page never shortens the last tagTail characters of a tag that has more than tagWhole.
const (
	tagWhole = 20
	tagTail  = 12
)

// A splitText has a head that the page may shorten, and a tail that stays.
type splitText struct{ Head, Tail string }

// splitTag keeps the end of a long tag visible, because tags such as COMMIT-amd64 and COMMIT-arm64 differ only there.
func splitTag(tag string) splitText {
	letters := []rune(tag)
	if len(letters) <= tagWhole {
		return splitText{Tail: tag}
	}
	cut := len(letters) - tagTail
	return splitText{string(letters[:cut]), string(letters[cut:])}
}

// artifact is [api.ArtifactLabel] as the console spells it.
func artifact(kind string, tag meta.Tag, artifactType string) string {
	label := api.ArtifactLabel(kind, tag, artifactType)
	if strings.HasPrefix(label, "unknown.") { // the types that skerry and oras give to plain files
		return "Files"
	}
	if label == api.KindSignature || label == api.KindAttestation {
		return strings.ToUpper(label[:1]) + label[1:]
	}
	return cmp.Or(label, "Artifact")
}

// artifactIcon returns the icon for the common name of an artifact.
func artifactIcon(name string) string {
	switch name {
	case "Signature":
		return "shield"
	case "Attestation":
		return "scroll"
	}
	return "file"
}

// A label is a word on a coloured background. The icon and the word carry the meaning even without the colour.
type label struct{ Color, Icon, Text string }

// audienceLabel returns nil if the audience is not known.
func audienceLabel(a auth.Audience) *label {
	switch a {
	case auth.AudienceAnonymous:
		return &label{"pf-m-orange", "globe", "Public"}
	case auth.AudienceShared:
		return &label{"pf-m-blue", "users", "Shared"}
	case auth.AudiencePartlyAnonymous:
		return &label{"pf-m-orange", "globe", "Partly public"}
	case auth.AudiencePartlyShared:
		return &label{"pf-m-blue", "users", "Partly shared"}
	case auth.AudiencePrivate:
		return &label{"", "lock", "Private"}
	}
	return nil
}

// A bar shows the parts of a whole.
type bar struct {
	Says  string // the text alternative for screen readers
	Class string
	Parts []barSegment
}

// A barSegment is a segment of a bar. X and Width are in percent.
type barSegment struct {
	Class    string
	X, Width float64
}

// newBar returns a bar that shows the shares of a total, and the rest as free.
func newBar(class, says string, total int64, parts ...barValue) bar {
	b := bar{Says: says, Class: class}
	x := 0.0
	for _, p := range parts {
		width := min(percent(p.bytes, total), 100-x)
		b.Parts = append(b.Parts, barSegment{p.class, x, width})
		x += width
	}
	b.Parts = append(b.Parts, barSegment{"sk-free", x, 100 - x})
	return b
}

// A barValue is a number of bytes in a bar, with the CSS class of its segment.
type barValue struct {
	class string
	bytes int64
}

func percent(n, of int64) float64 {
	if of <= 0 || n <= 0 {
		return 0
	}
	return 100 * float64(n) / float64(of)
}
