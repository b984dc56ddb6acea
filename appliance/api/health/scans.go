package health

import (
	"time"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/plain"
)

func scans(s *api.ScansStatus, now time.Time) (all []Finding) {
	if s == nil {
		return nil
	}
	if s.Error != "" {
		return []Finding{{Warning, "ScansUnavailable", "The results of vulnerability scans are unavailable.", s.Error}}
	}
	if s.Replaces != "" {
		all = append(all, Finding{
			Note, "ScanNodeReplaced", "Node " + s.Node + " scans, because " + s.Replaces + " has left the cluster.",
			"To keep the scans there, run: " +
				plain.Command("skerry", "patch", "scanner", "cluster", "-p", `{"spec":{"node":"`+s.Node+`"}}`),
		})
	}
	for _, p := range s.Problems {
		all = append(all, Finding{Warning, p.Reason, p.Message, p.Detail})
	}
	if s.Database != nil && s.Database.Stale {
		all = append(all, Finding{
			Warning, "ScanDatabaseStale", "The vulnerability database is stale.",
			s.Age(now) + "; import a new database, and check the clock",
		})
	}
	return all
}
