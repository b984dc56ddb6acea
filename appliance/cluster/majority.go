package cluster

import (
	"errors"
	"time"
)

// electionMax is the duration of an election from which changes count as refused.
const electionMax = 2 * time.Second

// Clients get these errors without a login, so the errors name no nodes and no addresses.
var (
	errMajorityAway = errors.New("quorum lost: most nodes are unreachable, so nothing can be changed; " +
		"an administrator must start the other nodes, set peers if they have new addresses, " +
		"or see skerry cluster recover --help if they are lost")
	errTooFewPods = errors.New("quorum lost: most nodes are not running, so nothing can be changed; " +
		"the StatefulSet has too few pods, so an administrator must run kubectl scale as skerry status shows")
	errMajorityRefuses = errors.New("quorum lost: most nodes cannot work with this one, so nothing can be changed; " +
		"other nodes respond, and an administrator can see the cause with skerry status")
	errElection = errors.New("no quorum has elected a leader yet, so nothing can be changed; " +
		"if that lasts, ask an administrator to run skerry status on the other nodes")
	errDiverged = errors.New("this node has diverged from its cluster, so nothing can be changed here; " +
		"use another node, and ask an administrator to run skerry status")
	errLogCorrupt = errors.New("the metadata log of this node is corrupt, so nothing can be changed here; " +
		"ask an administrator to run skerry status")
	errLeaderElsewhere = errors.New("the other nodes have a leader, but it cannot reach this node, so nothing can be " +
		"changed here; use another node, and check the network and the firewall")
	errLeaderCutOff = errors.New("this node cannot connect to the leader, so nothing can be changed; " +
		"an administrator can see the cause with skerry status")
)

// LeaderError returns an error if no node leads, and the time for an election is over. Then the metadata cannot be
// changed. It reads only memory.
func (c *Cluster) LeaderError() error {
	if c.Node.Halted() != nil {
		return c.NoMajority()
	}
	now, _ := c.Node.Leadership()
	if now.Leader.ID != "" || time.Since(now.Since) < electionMax || c.SingleNode() {
		return nil
	}
	return c.NoMajority()
}

// MajorityError is like [Cluster.LeaderError], but for probes and the status, which must not promise too much. It also
// returns an error until the first leader after the start is known, and if the leader cannot be reached.
func (c *Cluster) MajorityError() error {
	if c.SingleNode() {
		return nil
	}
	now, _ := c.Node.Leadership()
	if now == c.atStart && now.Leader.ID == "" {
		return c.NoMajority()
	}
	if c.UnreachableLeader() != "" {
		return errLeaderCutOff
	}
	return c.LeaderError()
}

// NoMajority returns the error of a node without a leader. The error names skerry cluster recover only if the nodes
// that answer are too few for a majority, because that command would split a cluster whose nodes run.
func (c *Cluster) NoMajority() error {
	if c.Removed() {
		return ErrNotMember
	}
	if c.Node.Diverged() {
		return errDiverged
	}
	if c.Node.Damage() != nil {
		return errLogCorrupt
	}
	if c.leaderElsewhere() != "" {
		return errLeaderElsewhere
	}
	now, _ := c.Node.Leadership()
	voters := 0
	answering := 0
	refusing := 0
	for _, m := range c.Node.Members() {
		if !m.Voter {
			continue
		}
		voters++
		switch seen := c.statusOf(m.ID); {
		case m.ID == c.Server, seen.respondedAfter(now.Since):
			answering++
		case seen.refuses():
			refusing++
		}
	}
	switch {
	case answering > voters/2:
		return errElection
	case answering+refusing > voters/2:
		return errMajorityRefuses
	case c.podsTooFew(voters):
		return errTooFewPods
	}
	return errMajorityAway
}

// statusOf returns the state of a server as of the last poll, or the zero value.
func (c *Cluster) statusOf(server string) (seen NodeStatus) {
	if n, err := c.db.Node(server); err == nil {
		seen, _ = c.LastStatus(n.ID)
	}
	return seen
}
