package kube

import (
	"context"
	"net/url"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
)

// zoneLabel is the label of a node that has its zone.
const zoneLabel = "topology.kubernetes.io/zone"

// Zone returns the zone of the cluster's node that this process runs on. It is empty if the node has none, or if this
// process runs beside the cluster. known is false until the cluster has answered.
func (c *Cluster) Zone() (zone string, known bool) {
	now := c.lastCheck.Load()
	return now.zone, now.zoneKnown
}

// findZone reads the zone label of this machine's node.
func (c *Cluster) findZone(ctx context.Context) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, callMax)
	defer cancel()
	node := c.cfg.Host
	if c.at.namespace != "" { // the host name of a pod is its own name or that of its node
		var pod struct {
			Spec struct {
				NodeName string `json:"nodeName"`
			} `json:"spec"`
		}
		err := c.client.read(ctx, "/api/v1/namespaces/"+c.at.namespace+"/pods/"+url.PathEscape(node), &pod)
		switch {
		case err == nil:
			node = pod.Spec.NodeName
		case !apierrors.IsNotFound(err):
			return "", err
		}
	}
	var found struct {
		Metadata struct {
			Labels map[string]string `json:"labels"`
		} `json:"metadata"`
	}
	err := c.client.read(ctx, "/api/v1/nodes/"+url.PathEscape(node), &found)
	if apierrors.IsNotFound(err) {
		return "", nil // this machine is not a node of the cluster
	}
	return found.Metadata.Labels[zoneLabel], err
}
