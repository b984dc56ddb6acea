package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/cluster/peer"
	"skerry.dev/skerry/appliance/wait"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/raft"
	"skerry.dev/skerry/tls"
)

// This program proposes all commands up to [meta.BaseLevel] without a check, and such a command stops the log of an
// older node. So while the cluster is below that level, this node asks the others for their versions, and exits if one
// is too old (ADR 265). Their records cannot decide, because they stay old until the upgraded nodes have a quorum.
//
//	before a join          checkReleaseAt      the old cluster gets no further member
//	after the admission    checkAdmission      this node never responds, so it gets no vote and no copies
//	before the log starts  checkPeersAtStart   this member takes no part in the old cluster
//	before a proposal      baseLevelProposer   an old node may have started later than this one
//	while this node runs   RaiseLevel          ends all these checks, or the process

// errOldPeer is the error of a node that has reached a running node below [meta.BaseLevel].
var errOldPeer = errors.New("stop all nodes before you start this version, or upgrade all nodes to " +
	api.OldestRelease + " first")

func (c *Cluster) oldPeerError(node, version string) error {
	return fmt.Errorf("node %s runs version %s, which cannot share a cluster with version %s; %w",
		node, version, c.Version, errOldPeer)
}

// checkReleaseAt returns errOldPeer if the registry at an address is too old to be joined. It needs no trust, because
// the response can only prevent a join. A port that is only for nodes gives none, and then checkAdmission decides.
func (c *Cluster) checkReleaseAt(ctx context.Context, address string) error {
	transport, err := tls.ForeignTransport(nil, true)
	if err != nil {
		return err
	}
	transport.Proxy = nil // nodes connect directly
	defer transport.CloseIdleConnections()

	ctx, cancel := context.WithTimeout(ctx, pollTimeout)
	defer cancel()
	release, _ := api.ReleaseAt(ctx, transport, "https://"+address) // the join reports an unreachable node
	if api.IsTooOld(release, c.Version) {
		return c.oldPeerError(address, release)
	}
	return nil
}

// checkAdmission returns errOldPeer if all other members are old, because one of them has just admitted this node.
func (c *Cluster) checkAdmission(a peer.Admission) (err error) {
	for _, m := range a.Members {
		if m.Server == c.Server {
			continue
		}
		if m.Level >= meta.BaseLevel {
			return nil
		}
		err = fmt.Errorf("%w; until then, that cluster lists this node as unreachable", c.oldPeerError(m.Name, m.Version))
	}
	return err
}

// checkPeersAtStart returns errOldPeer if an old node responds. It waits only briefly for the others (I8).
func (c *Cluster) checkPeersAtStart(ctx context.Context) error {
	if c.Client == nil || c.db.HasBaseLevel() {
		return nil
	}
	_, err := c.askLevels(ctx, c.Others(), catchUpMax)
	return err
}

// askLevels returns the servers that have responded with at least [meta.BaseLevel], or errOldPeer.
func (c *Cluster) askLevels(ctx context.Context, nodes []meta.Node, limit time.Duration) ([]string, error) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()

	var upgraded []string
	var err error
	var mu sync.Mutex // guards the results
	var asking sync.WaitGroup
	for _, n := range nodes {
		asking.Go(func() {
			status, unreachable := c.Client.Status(ctx, PeerOf(n))
			if unreachable != nil { // the poll reports it
				return
			}
			mu.Lock()
			defer mu.Unlock()
			if status.Level < meta.BaseLevel {
				err = c.oldPeerError(n.Name, status.Version)
			} else {
				upgraded = append(upgraded, n.Server)
			}
		})
	}
	asking.Wait()
	return upgraded, err
}

// confirmPeers returns nil if no old node responds, and a quorum of the voters is known to be upgraded. So old nodes
// that are silent now never lose a quorum of their own.
func (c *Cluster) confirmPeers(ctx context.Context) error {
	if c.Client == nil {
		return nil
	}
	upgraded, err := c.askLevels(ctx, c.Others(), pollTimeout)
	if err != nil {
		return fmt.Errorf("%w: %w", meta.ErrUnavailable, err)
	}

	var voters, confirmed int
	for _, m := range c.Node.Members() {
		if !m.Voter {
			continue
		}
		voters++
		if m.ID == c.Server || slices.Contains(upgraded, m.ID) {
			confirmed++
		}
	}
	if confirmed <= voters/2 {
		return fmt.Errorf("%w: %w", meta.ErrUnavailable, raft.ErrNoLeader)
	}
	c.mayPropose.Store(true)
	return nil
}

// A baseLevelProposer proposes nothing while an old node may need the log.
type baseLevelProposer struct {
	meta.Proposer
	cluster *Cluster
}

// Propose implements [meta.Proposer].
func (p baseLevelProposer) Propose(ctx context.Context, command []byte) ([]byte, error) {
	c := p.cluster
	if !c.mayPropose.Load() {
		if c.db.HasBaseLevel() {
			c.mayPropose.Store(true)
		} else if err := c.confirmPeers(ctx); err != nil {
			return nil, err
		}
	}
	return p.Proposer.Propose(ctx, command)
}

// RaiseLevel raises the cluster to [meta.BaseLevel], so that no older release can open the data or join. It tries until
// that is done or ctx ends. It returns an error if an old node responds first.
func (c *Cluster) RaiseLevel(ctx context.Context) error {
	for pause := time.Duration(0); !c.Dir.ReadOnly() && wait.For(ctx, pause); pause = time.Second {
		if c.db.HasBaseLevel() {
			break
		}
		err := c.confirmPeers(ctx)
		if errors.Is(err, errOldPeer) {
			return err
		}
		if err == nil && c.Meta.RaiseToBaseLevel(ctx) == nil {
			c.Log.InfoContext(ctx, "level raised, so older releases cannot open the data", "oldest", api.OldestRelease)
			break
		}
	}
	return nil
}
