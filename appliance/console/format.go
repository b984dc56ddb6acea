package console

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/meta"
)

// size formats a number of bytes as skerry ls does.
func size(bytes int64) string { return humanize.IBytes(uint64(max(0, bytes))) }

// many formats a number with its noun: 1 tag, 1,284 repositories.
func many[N int | int64](n N, one, more string) string {
	if n == 1 {
		return "1 " + one
	}
	return humanize.Comma(int64(n)) + " " + more
}

// ago formats an age, in one unit.
func ago(d time.Duration) string {
	const day = 24 * time.Hour
	for _, unit := range []struct {
		until, length time.Duration
		name          string
	}{
		{time.Hour, time.Minute, " min ago"},
		{day, time.Hour, " h ago"},
		{14 * day, day, " days ago"},
		{60 * day, 7 * day, " weeks ago"},
		{2 * 365 * day, 30 * day, " months ago"},
		{1 << 62, 365 * day, " years ago"},
	} {
		switch {
		case d < time.Minute:
			return "just now"
		case d >= day && d < 2*day:
			return "yesterday"
		case d < unit.until:
			return fmt.Sprint(int(d/unit.length)) + unit.name
		}
	}
	return ""
}

// left formats a remaining time, in one unit.
func left(d time.Duration) string {
	const day = 24 * time.Hour
	switch {
	case d >= 2*day:
		return fmt.Sprint(int(d/day)) + " days"
	case d >= time.Hour:
		return fmt.Sprint(int(d/time.Hour)) + " h"
	}
	return fmt.Sprint(max(0, int(d/time.Minute))) + " min"
}

// shortMax is how many characters of a hash are shown.
const shortMax = 12

func short(d digest.Digest) string {
	if d.Validate() != nil {
		return d.String()
	}
	return d.Encoded()[:shortMax]
}

// shortTag shortens the digest in a cosign tag such as sha256-….sig. It returns other tags unchanged.
func shortTag(t meta.Tag) string {
	tag := string(t)
	hash, suffix, _ := strings.Cut(tag, ".")
	if digest.Digest(strings.Replace(hash, "-", ":", 1)).Validate() != nil {
		return tag
	}
	return strings.TrimSuffix(hash[:len("sha256-")+shortMax]+"…."+suffix, ".")
}

// artifact is [api.ArtifactLabel] as the console spells it.
func artifact(kind string, tag meta.Tag, artifactType string) string {
	label := api.ArtifactLabel(kind, tag, artifactType)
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
		return &label{"pf-m-orange", "globe", "Anonymous"}
	case auth.AudienceShared:
		return &label{"pf-m-blue", "users", "Shared"}
	case auth.AudiencePrivate:
		return &label{"", "lock", "Private"}
	}
	return nil
}

// A bar shows the parts of a whole.
type bar struct {
	Says  string // the text alternative for screen readers
	Class string
	Parts []part
}

// A part is a segment of a bar. X and Width are in percent.
type part struct {
	Class    string
	X, Width float64
}

// newBar returns a bar that shows the shares of a total, and the rest as free.
func newBar(class, says string, total int64, parts ...share) bar {
	b := bar{Says: says, Class: class}
	x := 0.0
	for _, p := range parts {
		width := min(percent(p.bytes, total), 100-x)
		b.Parts = append(b.Parts, part{p.class, x, width})
		x += width
	}
	b.Parts = append(b.Parts, part{"sk-free", x, 100 - x})
	return b
}

// A share is a number of bytes in a bar, with the CSS class of its segment.
type share struct {
	class string
	bytes int64
}

func percent(n, of int64) float64 {
	if of <= 0 || n <= 0 {
		return 0
	}
	return 100 * float64(n) / float64(of)
}
