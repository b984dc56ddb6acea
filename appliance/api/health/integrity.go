package health

import (
	"cmp"

	"skerry.dev/skerry/appliance/api"
)

// integrity returns a finding for each integrity problem of a node.
func integrity(problems []api.IntegrityProblem) (all []Finding) {
	titles := map[string]string{
		api.NodeDiverged:     "The nodes disagree about acknowledged changes.",
		api.ManifestsCorrupt: "Some manifests are corrupt.",
		api.BlobsUnreadable:  "Some layers cannot be read.",

		api.MetadataUnverified: "It is unknown whether the metadata is intact.",
		api.MetadataCorrupt:    "The metadata of a node is corrupt.",
		api.MetadataDiffers:    "The nodes have different metadata.",
		api.DeletionSuspended:  "Garbage collection is suspended.",

		api.LogCorrupt:    "The metadata log of a node is corrupt.",
		api.LogUnverified: "It is unknown whether the metadata log is intact.",
	}
	for _, p := range problems {
		level := Critical
		switch p.Reason {
		case api.MetadataUnverified, api.LogUnverified, api.DeletionSuspended: // pulls and pushes work
			level = Warning
		}
		all = append(all, Finding{level, p.Reason, cmp.Or(titles[p.Reason], "A node has corrupt data."), p.Message})
	}
	return all
}
