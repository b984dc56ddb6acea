package ready

import (
	"bytes"
	"context"
	"encoding/pem"
	"maps"
	"net/url"
	"slices"

	"skerry.dev/skerry/appliance/plain/human"
	"skerry.dev/skerry/kube/usage"
)

// applyNodeConfig is the remedy for most settings of a cluster.
const applyNodeConfig = "run skerry node-config openshift, and follow its output"

// checkSettings checks that the cluster finds this registry, trusts it and may pull from it.
func (k *readinessCheck) checkSettings(ctx context.Context) {
	c := k.cluster
	for _, part := range slices.Sorted(maps.Keys(c.Unread)) {
		k.addProblem("cannot read %s from the cluster: %v; for a missing permission, apply access.yaml of "+
			"packaging/kubernetes and trust.yaml of packaging/openshift again", part, c.Unread[part])
	}
	if c.Version == nil {
		if len(c.certain.unmirrored) > 0 {
			k.addNote("the mirrors of the machines are not checked, because only OpenShift has objects for them")
		}
		return
	}
	k.checkUpstream()
	k.checkRoutes(ctx, c.certain)
	k.checkRoutes(ctx, c.possible)
}

// listFirstNames lists the first names.
func listFirstNames[S ~string](names []S) string {
	const most = 5
	return human.List(slices.Sorted(slices.Values(names)), most)
}

// checkUpstream checks that the cluster asks this registry for updates, and that it gets an answer.
func (k *readinessCheck) checkUpstream() {
	v, shown := k.cluster.Version, k.answer.Cluster
	shown.Version = v.Version
	shown.Channel = v.Channel
	at, err := url.Parse(v.Upstream)
	if err == nil && v.Upstream != "" {
		shown.Upstream = (&url.URL{Scheme: at.Scheme, Host: at.Host, Path: at.Path}).String()
		shown.AsksHere = k.Ours(at.Host) &&
			slices.Contains([]string{"/api/upgrades_info/graph", "/api/upgrades_info/v1/graph"}, at.Path)
	}
	switch {
	case !shown.AsksHere:
		k.addProblem("the cluster does not ask this registry for updates (spec.upstream of ClusterVersion): %s",
			applyNodeConfig)
	case at.Scheme == "https" && !k.trusts(k.cluster.ProxyCA, at.Host):
		k.addProblem("the Cluster Version Operator does not trust the CA of %s (spec.trustedCA of proxy/cluster): %s",
			at.Host, applyNodeConfig)
	}
	if v.Channel == "" {
		k.addProblem("the cluster has no channel, so it asks for no updates: run oc adm upgrade channel %s",
			k.channelOf("", v.Version, k.cluster.architecture))
	}
	k.checkService()
}

// trusts reports whether certificates in PEM have the CA that a client of host needs. It returns true if that CA or
// the cluster's certificates are unknown.
func (k *readinessCheck) trusts(certificates, host string) bool {
	ca, _ := pem.Decode(k.CA(host))
	if ca == nil || k.cluster.Unread[usage.PartCAs] != nil {
		return true
	}
	for block, rest := pem.Decode([]byte(certificates)); block != nil; block, rest = pem.Decode(rest) {
		if bytes.Equal(block.Bytes, ca.Bytes) {
			return true
		}
	}
	return false
}
