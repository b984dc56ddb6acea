package health

import (
	"cmp"

	"skerry.dev/skerry/appliance/api"
)

// sites returns the findings of a registry as a site and as a centre. A line that is down is only a note, because sites
// are made to work without it.
func sites(s *api.SitesSummary) (all []Finding) {
	if s == nil {
		return nil
	}
	if s.Unknown != "" {
		all = append(all, Finding{Warning, "SitesUnknown", "The state of the rollouts is unknown.", s.Unknown})
	}
	own := cmp.Or(s.Own, &api.CentreStatus{})
	if own.State == api.StateFailed {
		all = append(all, Finding{
			Warning, "SiteFailed", "This site cannot get all images of its centre.", own.Problem + ". Run: skerry site show",
		})
	}
	if own.Error != "" {
		all = append(all, Finding{Note, "CentreAway", "This site has no contact with its centre.", own.Error})
	}
	if s.Held {
		all = append(all, Finding{
			Warning, "SitesHeld", "The sites get no changes, because this registry was restored.",
			"Run: skerry rollout resume --restored",
		})
	}
	for _, r := range s.Degraded {
		all = append(all, Finding{Warning, "RolloutDegraded", "The rollout " + r.Name + " accepts no new images.", r.Problem})
	}
	if s.Failed > 0 {
		all = append(all, Finding{
			Warning, "SitesFailed", many(s.Failed, "site has", "sites have") + " failed.", "Run: skerry site list",
		})
	}
	return all
}
