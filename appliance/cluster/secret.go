package cluster

import (
	"context"
	"errors"
	"fmt"
	"os"

	"skerry.dev/skerry/appliance/cluster/peer"
	"skerry.dev/skerry/appliance/config"
	"skerry.dev/skerry/appliance/config/datadir"
	"skerry.dev/skerry/appliance/wait"
	"skerry.dev/skerry/kube"
)

// clusterSecret returns the secret with which nodes may join, or "" if there is none. A secret that comes from
// Kubernetes is also kept in the data directory, so that later starts work without Kubernetes (I8).
func (c *Cluster) clusterSecret(ctx context.Context) (peer.Secret, error) {
	name := c.Settings.Peers.SecretName
	if name == "" {
		s, err := c.Settings.Peers.ReadSecret()
		return peer.Secret(s), err
	}
	cluster, err := kube.Find(kube.Config{UserAgent: "skerry/" + c.Version, Log: c.Log})
	if errors.Is(err, kube.ErrNone) {
		err = kube.ErrNoPod
	}
	if err != nil {
		return "", fmt.Errorf("cluster-secret-name %s: %w", name, err)
	}
	kept, _ := os.ReadFile(c.Dir.Join(datadir.ClusterSecret)) // empty if there is none yet
	text, err := sharedSecret(ctx, cluster, name)
	for err != nil && len(kept) == 0 {
		c.Log.WarnContext(ctx, "waiting for the cluster secret", "err", err)
		c.Waiting(ctx, "the cluster secret: "+err.Error())
		if !wait.For(ctx, joinAgain) {
			return "", errors.Join(ctx.Err(), err)
		}
		text, err = sharedSecret(ctx, cluster, name)
	}
	if err != nil {
		c.Log.WarnContext(ctx, "cannot read the cluster secret, using the last known one", "err", err)
		text = string(kept)
	}
	if _, err := config.ParseClusterSecret(text); err != nil {
		return "", fmt.Errorf("cluster-secret-name %s: %w", name, err)
	}
	if text != string(kept) {
		if err := c.Dir.Write(datadir.ClusterSecret, text); err != nil { // for example, the disk is full (I9)
			c.Log.WarnContext(ctx, "cannot save the cluster secret, so the next start needs Kubernetes", "err", err)
		}
	}
	return peer.Secret(text), nil // not trimmed, because that could cut a character of UTF-16 in two
}

// sharedSecret reads the secret from Kubernetes. If it does not exist there, sharedSecret creates it.
func sharedSecret(ctx context.Context, cluster *kube.Cluster, name string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, joinAgain)
	defer cancel()
	return cluster.Shared(ctx, name, datadir.ClusterSecret, config.NewClusterSecret())
}
