package scans

import (
	"cmp"
	"fmt"
	"slices"

	"skerry.dev/skerry/appliance/admission"
	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

// deniedNamesMax is how many denied tags the status names.
const deniedNamesMax = 10

// passedCounts counts the platforms that have passed the gate, by what it would say of them today.
type passedCounts struct {
	WouldFail int `json:"wouldFail,omitempty"`
	Unknown   int `json:"unknown,omitempty"`
}

// gateStatus returns what this node knows of the gate without the scanning node, or nil if there is none.
func (s *Service) gateStatus(spec resource.ScannerSpec) *api.GateStatus {
	inEffect, err := s.Meta.Gate()
	if err != nil {
		return &api.GateStatus{Error: err.Error()}
	}
	if len(inEffect) == 0 && spec.Gate == nil {
		return nil
	}
	status := &api.GateStatus{Repositories: inEffect, Changing: !slices.Equal(inEffect, spec.Gated())}
	checker := admission.New(s.Meta.DB)
	unpassed, err := checker.Unpassed()
	tags, tagsErr := checker.DeniedTags(unpassed)
	if err := cmp.Or(err, tagsErr); err != nil {
		status.Error = err.Error()
	}
	status.DeniedTags, status.DeniedTagNames = len(tags), tags[:min(len(tags), deniedNamesMax)]
	status.AllDeniedTags = tags
	for _, u := range unpassed {
		if u.State == admission.Failed {
			status.Failed++
			continue
		}
		if status.Waiting == 0 {
			status.WaitingLongest, status.WaitingSince = fmt.Sprint(u.Repository, "@", u.Digest), u.Pushed.UTC()
		}
		status.Waiting++
	}
	return status
}

// countPassed adds the platforms of a repository to r.Passed, if the gate covers it. The age of the database does not
// count, because it says nothing about a single image.
func (r *reportBuilder) countPassed(repo meta.RepoName, t manifestTree) error {
	if r.gate == nil || !meta.Gate(r.gate.Repositories).Covers(repo) {
		return nil
	}
	withGaps, policy := *r, r.gate.Policy()
	withGaps.Totals = false
	for _, held := range t.all {
		if len(held.Children) > 0 {
			continue
		}
		p, err := withGaps.platform(image{repo, held.Digest}, new(api.ScannedImage))
		if err != nil {
			return err
		}
		if p.Coverage != api.Pending && p.Count(policy.Rejects) == 0 && len(rejectedGaps(p, policy)) == 0 {
			continue
		}
		switch m, _, err := r.service.Meta.StatManifest(repo, held.Digest); {
		case meta.Absent(err) || m.Unpassed:
		case err != nil:
			return err
		case p.Coverage == api.Pending:
			r.Passed.Unknown++
		default:
			r.Passed.WouldFail++
		}
	}
	return nil
}
