package health

import (
	"fmt"
	"time"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/api/problem"
)

// repairShown is how long a completed repair is a finding.
const repairShown = 30 * 24 * time.Hour

// repairs returns the findings about the last repair and the spare copy.
func repairs(s api.RepairStatus, now time.Time) (all []problem.Problem) {
	if r := s.Last; r != nil && now.Sub(r.Time) < repairShown {
		all = append(all, problem.MetadataRepaired.New(fmt.Sprintf(
			"It was restored from %s at %s (%s). Check the disk and the memory.",
			r.Source, r.Time.UTC().Format(time.RFC3339), r.Cause)))
	}
	if s.NoSpare != "" {
		all = append(all, problem.NoSpareCopy.New(
			"There is no spare copy: "+s.NoSpare+". The node makes one as soon as it can."))
	}
	return all
}
