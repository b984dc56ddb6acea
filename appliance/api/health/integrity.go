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
	}
	for _, p := range problems {
		all = append(all, Finding{Critical, p.Reason, cmp.Or(titles[p.Reason], "A node has corrupt data."), p.Message})
	}
	return all
}
