package kubernetes

import (
	"context"
	"time"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/kube/usage"
)

// setupTimeout limits the time for reading the settings of the cluster.
const setupTimeout = 20 * time.Second

// UpdateSetup implements [api.CatalogsOperator].
func (o operator) UpdateSetup(ctx context.Context) (api.UpdateSetup, error) {
	repo, _, err := o.Objects.GraphData()
	u := api.UpdateSetup{On: repo != ""}
	if err != nil || !u.On || o.kube == nil {
		return u, err
	}
	ctx, cancel := context.WithTimeout(ctx, setupTimeout)
	defer cancel()
	if s := usage.ReadSetup(ctx, o.kube); s.Version != nil && s.Unread[usage.PartCAs] == nil {
		u.Known = true
		u.ProxyCA = s.ProxyCA
		u.UserCA = s.MachineCA
	}
	return u, nil
}
