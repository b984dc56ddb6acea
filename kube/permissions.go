package kube

import (
	"context"
	"strings"
	"time"

	authorizationv1 "k8s.io/api/authorization/v1"
)

// A permissionCheck is the last complete result of probePermissions.
type permissionCheck struct {
	missing string // a list for operators, or empty
	at      time.Time
}

// probePermissions records missing permissions on OpenShift. It covers those whose lack makes no request of a client
// fail, so that nobody would notice it. After an error, the last result stays, and the next check asks again.
func (c *Cluster) probePermissions(ctx context.Context, now *checkResult) {
	if !now.serves(StreamsGroup) {
		now.permissions = permissionCheck{}
		return
	}
	if now.permissions.missing == "" && c.cfg.Now().Sub(now.permissions.at).Abs() < learnEvery {
		return
	}
	var missing []string
	for _, need := range []authorizationv1.ResourceAttributes{
		{Verb: "get", Group: StreamsGroup, Resource: "images"},
		{Verb: "get", Resource: "configmaps", Namespace: c.Home()},
		{Verb: "create", Resource: "configmaps", Namespace: c.Home()},
		{Verb: "patch", Resource: "configmaps", Namespace: c.Home()},
	} {
		may, err := c.client.hasOwnRight(ctx, need)
		if err != nil {
			return
		}
		name := need.Verb + " " + need.Resource
		if need.Namespace != "" {
			name += " in " + need.Namespace
		}
		if !may {
			missing = append(missing, name)
		}
	}
	now.permissions = permissionCheck{missing: strings.Join(missing, ", "), at: c.cfg.Now()}
}
