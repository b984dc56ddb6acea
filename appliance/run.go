package appliance

import (
	"context"

	"golang.org/x/sync/errgroup"

	"skerry.dev/skerry/appliance/cluster"
	"skerry.dev/skerry/appliance/config/datadir"
	"skerry.dev/skerry/appliance/sockets"
)

// Run serves requests until ctx ends, and then completes the running requests. If the blobs move to another storage,
// or the metadata needs a repair, Run also completes them, and returns [ErrReopen].
// Then the caller must call [Appliance.Reopen].
//
// Run owns every goroutine of the appliance. All of them have ended when it returns.
func (a *Appliance) Run(ctx context.Context) error {
	ctx = sockets.With(ctx, a.cfg.Network)
	a.storage.ExpectCheck()
	asked := ctx.Done() // a node that leaves its cluster goes on after this until it has left
	ctx, end := context.WithCancel(cluster.Automatic(context.WithoutCancel(ctx)))
	defer end()
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error {
		defer end()
		a.members.LeaveOnScaleDown(ctx, asked)
		return nil
	})
	// The running requests need some parts until they are done, also after ctx has ended. In the meantime, other nodes
	// still read blobs from this node, and forward requests for its uploads.
	serving, served := context.WithCancel(context.WithoutCancel(ctx))
	g.Go(func() error {
		defer served()
		a.directory.AwaitStart(ctx)
		return a.serve(ctx)
	})

	// An undecided node needs these parts for its peers, its status and reloads. They must fetch no content, and write
	// nothing that another registry shares. Every other job belongs in startJobs.
	g.Go(func() error { return a.servePeers(serving) })
	g.Go(func() error { return a.meta.Run(serving) })
	g.Go(func() error { return a.cluster.Run(ctx) })
	g.Go(func() error { return a.storage.Watch(ctx) })
	g.Go(func() error { return a.access.Run(ctx) })
	g.Go(func() error { return a.objects.Run(ctx) })
	g.Go(func() error { return a.directory.Run(ctx) })
	g.Go(func() error { return a.reporter.Run(ctx) })

	g.Go(func() error {
		if a.cluster.AwaitDecision(serving) {
			a.startJobs(ctx, serving, g)
		}
		return nil
	})
	err := g.Wait()
	if a.cause == nil {
		return datadir.NamedError(err)
	}
	return ErrReopen // whichever part has met the corruption first
}

// startJobs starts the background jobs of a registry in g. None of them runs on an undecided node (ADR 232). The jobs
// end with ctx, or with serving if requests need them.
func (a *Appliance) startJobs(ctx, serving context.Context, g *errgroup.Group) {
	g.Go(func() error { return a.storage.Copies.Run(serving) })
	g.Go(func() error { return a.storage.MarkBucket(serving) })
	g.Go(func() error { return a.storage.Run(ctx) })
	g.Go(func() error { return a.cache.Run(ctx) })
	g.Go(func() error { return a.sender.Run(ctx) })
	g.Go(func() error { return a.members.LeadLoop(ctx) })
	g.Go(func() error { return a.gc.Run(ctx) })
	g.Go(func() error { return a.backups.Run(ctx) })
	g.Go(func() error { return a.cluster.WhileLeading(ctx, a.keys.Lead, a.policy.Lead) })
	if !a.cfg.Isolated {
		g.Go(func() error { return a.joinFile.Run(cluster.Requested(ctx)) })
		g.Go(func() error { return a.importer.Run(ctx) })
		g.Go(func() error { return a.sites.Run(ctx) })
		g.Go(func() error { return a.webhooks.Run(ctx) })
		g.Go(func() error { return a.backups.RecordRevocations(ctx) })
	}
	if a.tls != nil {
		g.Go(func() error { return a.tls.Run(ctx) })
	}
	g.Go(func() error { return a.kubernetes.Run(ctx) })
	g.Go(func() error { return a.jobs.Run(cluster.Requested(ctx)) })
	g.Go(func() error { return a.scans.Run(ctx) })
	g.Go(func() error { return a.kubeAPI.Run(ctx) })
}
