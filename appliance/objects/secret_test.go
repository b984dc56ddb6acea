package objects_test

import (
	"context"
	"errors"
	"testing"

	"skerry.dev/skerry/appliance/objects"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

// An emptyCluster returns no object. If problem is not empty, each search fails.
type emptyCluster struct{ problem string }

func (*emptyCluster) Home() string { return "skerry" }
func (*emptyCluster) InPod() bool  { return true }
func (c *emptyCluster) Find(context.Context, resource.Search) resource.Found {
	return resource.Found{Problem: c.problem}
}

func TestAnUnreadableSecretDiffersFromAMissingOne(t *testing.T) {
	cluster := new(emptyCluster)
	n := newNode(t, func(c *objects.Config) { c.Kubernetes = cluster })
	named := []resource.Reference{{Kind: resource.SecretKind, Name: resource.PullSecret}}
	for _, cluster.problem = range []string{"forbidden", ""} {
		_, err := n.FollowReferences(t.Context(), named)
		n.must(err)
		_, err = n.Secret(resource.PullSecret)
		if !errors.Is(err, meta.ErrNotFound) || errors.Is(err, objects.ErrNotCopied) != (cluster.problem != "") {
			t.Errorf("after the problem %q: %v", cluster.problem, err)
		}
	}
}
