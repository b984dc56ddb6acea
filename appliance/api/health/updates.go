package health

import (
	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/api/problem"
	"skerry.dev/skerry/kube/resource"
)

func updates(u *api.UpdatesStatus) []problem.Problem {
	if u == nil || u.Problem == "" {
		return nil
	}
	return []problem.Problem{problem.UpdateServiceFails.New(u.Problem).About("updategraph/" + resource.SingleName)}
}
