package api

import (
	"cmp"

	"skerry.dev/skerry/appliance/admission"
	"skerry.dev/skerry/appliance/plain/human"
)

// These are the states of a [Verdict].
const (
	VerdictPassed  = admission.Passed
	VerdictWaiting = admission.Waiting
	VerdictFailed  = admission.Failed
	VerdictBlocked = admission.Blocked
)

// A Verdict is what the gate and the blocks decide about pulls of an image. It is zero if neither applies.
type Verdict admission.Verdict

// Title returns the state in words.
func (v Verdict) Title() string {
	switch v.State {
	case VerdictPassed:
		return "Passed the gate"
	case VerdictWaiting:
		return "Waiting for a scan"
	case VerdictFailed:
		return "Failed the gate"
	default:
		return string(v.State)
	}
}

// String returns the verdict with its reason, or "".
func (v Verdict) String() string {
	text := v.Title()
	if v.Reason != "" {
		text += ": " + v.Reason
	}
	return text
}

// Effect describes who can pull a denied image, and what ends the denial. It returns "" for other images.
func (v Verdict) Effect() string {
	switch v.State {
	case VerdictWaiting:
		return "Until it passes, only users who can push to the repository can pull it."
	case VerdictFailed:
		return "Only users who can push to the repository can pull it. An administrator can make an exception."
	case VerdictBlocked:
		return "Only administrators can pull it, or unblock it."
	default:
		return ""
	}
}

// A Denial is a verdict that denies pulls of an image, or of one of its platforms.
type Denial struct {
	Platform string // "" for the entire image
	Verdict  Verdict
}

// String returns the verdict, after the platform if there is one.
func (d Denial) String() string {
	if d.Platform == "" {
		return d.Verdict.String()
	}
	return d.Platform + ": " + d.Verdict.String()
}

// Denials returns the denial of the entire image, or else those of its platforms.
func (i Image) Denials() (all []Denial) {
	if !i.Verdict.denies() {
		return nil
	}
	for _, p := range i.Platforms {
		if p.Verdict.denies() {
			all = append(all, Denial{cmp.Or(p.Name(), human.Digest(p.Digest)), p.Verdict})
		}
	}
	if i.Verdict.Digest == i.Digest || len(all) == 0 {
		return []Denial{{Verdict: i.Verdict}}
	}
	return all
}

func (v Verdict) denies() bool { return !admission.Verdict(v).Admitted() }
