package cluster

import (
	"context"

	"golang.org/x/sync/errgroup"

	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/raft"
)

// HasLeader reports whether this node knows a leader.
func (c *Cluster) HasLeader() bool {
	now, _ := c.Node.Leadership()
	return now.Leader.ID != ""
}

// Leader returns the node that leads. known is false if there is none, or if the metadata does not have it yet.
func (c *Cluster) Leader() (n meta.Node, known bool) {
	now, _ := c.Node.Leadership()
	n, err := c.db.Node(now.Leader.ID)
	return n, err == nil
}

// Leading reports whether this node is the leader.
func (c *Cluster) Leading() bool {
	now, _ := c.Node.Leadership()
	return now.Leading
}

// WhileLeading runs the jobs that only the leader may run, each time this node leads, until ctx ends. The context of
// the jobs ends when another node may have become the leader. Then the jobs must return. An error of a job ends
// WhileLeading. A node that yields to another registry runs no jobs, because they would undo the work of that registry.
func (c *Cluster) WhileLeading(ctx context.Context, jobs ...func(context.Context) error) error {
	for ctx.Err() == nil {
		now, changed := c.Node.Leadership()
		splitCheck := c.splitCheck.Load()
		if now.Leading && !c.Dir.ReadOnly() && splitCheck.yields == nil {
			if err := c.runAsLeader(ctx, now, jobs); err != nil {
				return err
			}
			continue
		}
		select {
		case <-ctx.Done():
		case <-changed:
		case <-splitCheck.ended:
		}
	}
	return nil
}

// runAsLeader runs the jobs until the given leadership or ctx ends.
func (c *Cluster) runAsLeader(ctx context.Context, began raft.Leadership, jobs []func(context.Context) error) error {
	ctx, end := context.WithCancel(ctx)
	defer end()
	g, ctx := errgroup.WithContext(ctx)
	for _, job := range jobs {
		g.Go(func() error { return job(ctx) })
	}
	for ctx.Err() == nil {
		now, changed := c.Node.Leadership()
		splitCheck := c.splitCheck.Load()
		if now != began || splitCheck.yields != nil {
			break
		}
		select {
		case <-ctx.Done():
		case <-changed:
		case <-splitCheck.ended:
		}
	}
	end()
	return g.Wait()
}
