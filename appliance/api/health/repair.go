package health

import (
	"fmt"
	"time"

	"skerry.dev/skerry/appliance/api"
)

// repairShown is how long a completed repair is a finding.
const repairShown = 30 * 24 * time.Hour

// repairs returns the findings about the last repair and the spare copy.
func repairs(s api.RepairStatus, now time.Time) (all []Finding) {
	if r := s.Last; r != nil && now.Sub(r.Time) < repairShown {
		all = append(all, Finding{Note, "MetadataRepaired", "This node has repaired its metadata.", fmt.Sprintf(
			"It was restored from %s at %s (%s). Check the disk and the memory.",
			r.Source, r.Time.UTC().Format(time.RFC3339), r.Cause)})
	}
	if s.NoSpare != "" {
		all = append(all, Finding{
			Note, "NoSpareCopy", "Only a backup could repair corrupt metadata.",
			"There is no spare copy: " + s.NoSpare + ". The node makes one as soon as it can.",
		})
	}
	return all
}
