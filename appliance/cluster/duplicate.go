package cluster

import (
	"context"
	"errors"
	"fmt"

	"skerry.dev/skerry/meta"
)

// A data directory has a server ID. If two processes ran with copies of one directory, they would vote twice, and a
// majority would not be one. So the other nodes accept only the process that answers at the address in the metadata
// (tls.PeersConfig.Address). The other process ends, either at its start or when another node refuses it (ADR 29).

// errCopied is the error of a node if another process runs with a copy of its data directory, or with the original.
var errCopied = errors.New("another process runs with a copy of this data directory: stop one of the two. " +
	"For a further node, give it an empty data directory and let it join")

// ErrNotMember is the error of a node that was removed from the cluster. Its text must not change, because nodes
// recognize it in the answers of other versions.
var ErrNotMember error = notMemberError{}

// notMemberError is also [meta.ErrNode].
type notMemberError struct{}

func (notMemberError) Error() string {
	return "this node was removed from the cluster: give it a new data directory and join again"
}

func (notMemberError) Is(target error) bool { return target == meta.ErrNode }

// checkDuplicate returns errCopied if the original of this data directory is in use. A single node skips the check,
// because there is no majority to protect.
func (c *Cluster) checkDuplicate(ctx context.Context) error {
	address := c.addressOf(c.Server)
	if c.Peers == nil || address == "" || len(c.Others()) == 0 {
		return nil
	}
	if err := c.Peers.CheckDuplicate(ctx, address); err != nil {
		return fmt.Errorf("%s: %w (%w)", c.Dir.Origin, errCopied, err)
	}
	return nil
}

// duplicateLoop returns errCopied when another node reports a second process with this server ID.
func (c *Cluster) duplicateLoop(ctx context.Context) error {
	select {
	case <-ctx.Done():
		return nil
	case err := <-c.duplicate:
		return fmt.Errorf("%s: %w (%w)", c.Dir.Origin, errCopied, err)
	}
}

// duplicates returns the nodes of which a second process tried to connect lately.
func (c *Cluster) duplicates() (all []string) {
	if c.Peers == nil {
		return nil
	}
	for _, t := range c.Peers.Duplicates() {
		name := t.Server
		if n, err := c.db.Node(t.Server); err == nil {
			name = n.Name
		}
		all = append(all, fmt.Sprintf("%s (from %s)", name, t.From))
	}
	return all
}
