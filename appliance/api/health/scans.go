package health

import (
	"time"

	"skerry.dev/skerry/appliance/api"
)

func scans(s *api.ScansStatus, now time.Time) (all []Finding) {
	if s == nil {
		return nil
	}
	if s.Error != "" {
		return []Finding{{Warning, "ScansUnavailable", "The results of vulnerability scans are unavailable.", s.Error}}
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
