package access

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/api/problem"
	"skerry.dev/skerry/appliance/registry"
	"skerry.dev/skerry/appliance/storage/ruleruns"
	"skerry.dev/skerry/meta"
)

const (
	// missedAgain is how long further pulls of a deleted image are not recorded, because scripts poll old tags.
	missedAgain = 24 * time.Hour
	// missedNamed is how many images the status names.
	missedNamed = 3
	// missedSkew is how far the time of an activity may be behind the time of the log.
	missedSkew = 10 * time.Second
)

// ExplainMiss returns which rule has deleted an image and how to restore it, or "". It also records a refusal, because
// the response to a HEAD request has no text.
func (a *Control) ExplainMiss(r *http.Request, m registry.Miss) string {
	deletion, err := ruleruns.Find(a.Meta, m.Repo, m.Tag, m.Digest)
	if err != nil {
		return "" // the manifest is unknown in any case
	}
	did := api.Activity{
		Who: m.Actor, From: r.RemoteAddr, Act: string(registry.Pull), Repository: m.Repo,
		Reference: cmp.Or(string(m.Tag), m.Digest.String()), Result: "refused", Why: deletion.String(),
	}
	if m.Pull && !a.Audit.missed.hasPull(did, deletion) {
		a.Audit.missed.add(did)
	}
	return did.Why
}

// hasPull reports whether the log has a recent pull of the same image, from any client.
func (l *activityLog) hasPull(a api.Activity, since ruleruns.Deletion) bool {
	now := l.now()
	same := func(b api.Activity) bool {
		return b.Repository == a.Repository && b.Reference == a.Reference &&
			follows(b, since) && now.Sub(b.Time) < missedAgain
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.ContainsFunc(l.added, same) || slices.ContainsFunc(l.waiting, same) || slices.ContainsFunc(l.saved, same)
}

func follows(pull api.Activity, d ruleruns.Deletion) bool {
	return pull.Time.Add(missedSkew).After(d.Time)
}

// MissedProblems returns a note while clients have asked for images that a rule has deleted, and that can be restored.
func (a *Control) MissedProblems() []problem.Problem {
	all, err := a.missedImages()
	if err != nil {
		return problem.StateUnknown.If("cannot check for pulls of deleted images: " + err.Error())
	}
	slices.SortStableFunc(all, func(a, b ruleruns.Deletion) int { return a.Until.Compare(b.Until) })
	var lines []string
	for _, d := range all[:min(len(all), missedNamed)] {
		lines = append(lines, "An image was "+d.String())
	}
	if more := len(all) - missedNamed; more > 0 {
		lines = append(lines, fmt.Sprintf("To list %d more, run: skerry activity --kind denied", more))
	}
	return problem.DeletedImagesPulled.If(strings.Join(lines, ". "))
}

// missedImages returns the deletions that have made a pull fail on any node.
func (a *Control) missedImages() (all []ruleruns.Deletion, err error) {
	pulls, err := a.historyOf(&a.Audit.missed)
	seen := map[string]bool{}
	for _, pull := range pulls.Activities {
		image := string(pull.Repository) + " " + pull.Reference
		if seen[image] {
			continue
		}
		seen[image] = true
		tag, d := meta.Tag(pull.Reference), digest.Digest(pull.Reference)
		if strings.Contains(pull.Reference, ":") {
			tag = ""
		}
		switch deletion, err := ruleruns.Find(a.Meta, pull.Repository, tag, d); {
		case meta.Absent(err):
		case err != nil:
			return nil, err
		case follows(pull, deletion):
			all = append(all, deletion)
		}
	}
	return all, err
}
