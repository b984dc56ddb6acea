package cluster

import (
	"context"
	"errors"
	"fmt"
	"os"
	"sync/atomic"

	"skerry.dev/skerry/appliance/cluster/peer"
	"skerry.dev/skerry/appliance/config"
	"skerry.dev/skerry/appliance/config/datadir"
	"skerry.dev/skerry/appliance/config/setting"
	"skerry.dev/skerry/appliance/wait"
	"skerry.dev/skerry/kube"
	"skerry.dev/skerry/meta"
)

// revokedSecretName is the prefix of the records of revoked cluster secrets. The [peer.Secret.Sum] follows.
const revokedSecretName = "cluster-secret-revoked/"

// A clusterSecret is the secret with which nodes may join. It is safe for concurrent use.
type clusterSecret struct {
	kube *kube.Cluster // has the secret; nil if the settings or a file have it; set by loadSecret
	last atomic.Pointer[peer.Secret]

	reading wait.Mutex // held while the secret is read and stored, so that an older one cannot overwrite a newer one
}

// Secret returns the cluster secret as it was last read, or "" if nodes need a token to join.
func (c *Cluster) Secret() peer.Secret {
	if s := c.secret.last.Load(); s != nil {
		return *s
	}
	return ""
}

// loadSecret reads the cluster secret at the start. A secret that comes from Kubernetes is also kept in the data
// directory, so that later starts work without Kubernetes (I8).
func (c *Cluster) loadSecret(ctx context.Context) (err error) {
	name := c.Settings.Peers.SecretName
	if name == "" {
		s, err := c.Settings.Peers.ReadSecret()
		c.secret.last.Store(new(peer.Secret(s)))
		return err
	}
	c.secret.kube, err = kube.Find(kube.Config{UserAgent: "skerry/" + c.Version, Log: c.Log})
	if errors.Is(err, kube.ErrNone) {
		err = kube.ErrNoPod
	}
	if err != nil {
		return fmt.Errorf("cluster-secret-name %s: %w", name, err)
	}
	kept, _ := os.ReadFile(c.Dir.Join(datadir.ClusterSecret)) // empty if there is none yet
	c.secret.last.Store(new(peer.Secret(kept)))
	text, err := c.sharedSecret(ctx, "")
	for err != nil && len(kept) == 0 {
		c.Log.WarnContext(ctx, "waiting for the cluster secret", "err", err)
		c.Waiting(ctx, "the cluster secret: "+err.Error())
		if !wait.For(ctx, joinAgain) {
			return errors.Join(ctx.Err(), err)
		}
		text, err = c.sharedSecret(ctx, "")
	}
	if err != nil {
		c.Log.WarnContext(ctx, "cannot read the cluster secret, using the last known one", "err", err)
		text = string(kept)
	}
	return c.useSharedSecret(ctx, text)
}

// RereadSecret reads the cluster secret again from its file or from Kubernetes. In Kubernetes, it replaces a revoked
// secret. After an error, the last secret stays.
func (c *Cluster) RereadSecret(ctx context.Context) error {
	c.secret.reading.Lock()
	defer c.secret.reading.Unlock()
	if c.secret.kube != nil {
		text, err := c.sharedSecret(ctx, "")
		if err == nil && c.mustReplace(peer.Secret(text)) {
			text, err = c.sharedSecret(ctx, text)
		}
		if err != nil {
			return fmt.Errorf("cluster-secret-name %s: %w", c.Settings.Peers.SecretName, err)
		}
		return c.useSharedSecret(ctx, text)
	}
	if c.Secret() == "" || !config.Rereadable(c.Settings.Peers.SecretFile) {
		return nil
	}
	s, err := c.Settings.Peers.ReadSecret()
	if err == nil {
		c.secret.last.Store(new(peer.Secret(s)))
	}
	return err
}

// ReloadSecret is [Cluster.RereadSecret] for a reload of the settings. It returns the change, if there is one.
func (c *Cluster) ReloadSecret(ctx context.Context) ([]setting.Change, error) {
	before := c.Secret()
	err := c.RereadSecret(ctx)
	key, source := "cluster-secret-file", c.Settings.Peers.SecretFile
	if c.secret.kube != nil {
		key, source = "cluster-secret-name", c.Settings.Peers.SecretName
		if err != nil { // other settings must not depend on the API server; each join reads the secret again
			c.Log.WarnContext(ctx, "cannot read the cluster secret, using the last known one", "err", err)
			return nil, nil
		}
	}
	if c.Secret() == before {
		return nil, err
	}
	return []setting.Change{{Key: key, Live: true, From: source, To: source + " (changed)"}}, err
}

// sharedSecret reads the secret from Kubernetes. If it does not exist there, or is stale, sharedSecret creates one.
func (c *Cluster) sharedSecret(ctx context.Context, stale string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, joinAgain)
	defer cancel()
	name := c.Settings.Peers.SecretName
	return c.secret.kube.ReplaceShared(ctx, name, datadir.ClusterSecret, stale, config.NewClusterSecret())
}

// useSharedSecret puts a secret from Kubernetes into force, and keeps it in the data directory.
func (c *Cluster) useSharedSecret(ctx context.Context, text string) error {
	if _, err := config.ParseClusterSecret(text); err != nil {
		return fmt.Errorf("cluster-secret-name %s: %w", c.Settings.Peers.SecretName, err)
	}
	if peer.Secret(text) == c.Secret() {
		return nil
	}
	if err := c.Dir.Write(datadir.ClusterSecret, text); err != nil { // for example, the disk is full (I9)
		c.Log.WarnContext(ctx, "cannot save the cluster secret, so the next start needs Kubernetes", "err", err)
	}
	c.secret.last.Store(new(peer.Secret(text))) // not trimmed, because that could cut a character of UTF-16 in two
	return nil
}

// revokeSecret revokes the cluster secret with which this node admits others.
func (c *Cluster) revokeSecret(ctx context.Context) error {
	if c.Secret() == "" {
		return nil
	}
	_ = c.RereadSecret(ctx) // after an error, the last known secret is the one to revoke
	_, err := c.Meta.InitSecret(ctx, revokedSecretName+c.Secret().Sum(), []byte("revoked"))
	return err
}

// SecretRevoked reports whether the cluster secret with this [peer.Secret.Sum] is revoked.
func (c *Cluster) SecretRevoked(sum string) (bool, error) {
	_, err := c.db.Secret(revokedSecretName + sum)
	return err == nil, ignoreError(meta.ErrNotFound, err)
}

// mustReplace reports whether a secret is revoked, and all members have revoked theirs. Before that, a member would
// revoke the replacement as well.
func (c *Cluster) mustReplace(s peer.Secret) bool {
	if c.known.Load() == nil {
		return false
	}
	revoked, _ := c.SecretRevoked(s.Sum()) // after an error, MayJoin still refuses the secret
	t, err := c.Trust()
	return revoked && err == nil && !t.Lockout.Running()
}

// MayJoin implements the function of that name in [peer.Config].
func (c *Cluster) MayJoin(ctx context.Context, sum string) error {
	if err := c.Confirm(ctx); err != nil {
		return err
	}
	t, err := c.Trust()
	if err != nil {
		return err
	}
	if t.Lockout.Running() {
		return fmt.Errorf("%w until the keys are replaced; skerry key list shows what is awaited", peer.ErrJoinsPaused)
	}
	revoked, err := c.SecretRevoked(sum)
	if revoked {
		return fmt.Errorf("%w: it was revoked after a compromise; make a new one with skerry cluster secret, "+
			"and give it to all nodes", peer.ErrSecretWrong)
	}
	return err
}
