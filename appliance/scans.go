package appliance

import (
	"cmp"
	"context"
	"fmt"

	"skerry.dev/skerry/appliance/cluster"
	"skerry.dev/skerry/appliance/config/datadir"
	"skerry.dev/skerry/appliance/process"
	"skerry.dev/skerry/appliance/scans"
	"skerry.dev/skerry/appliance/scans/scan"
	"skerry.dev/skerry/appliance/sites"
	"skerry.dev/skerry/meta"
)

// newScans returns the part that finds vulnerabilities.
func (a *Appliance) newScans() *scans.Service {
	return scans.New(scans.Config{
		Node: a.cfg.Node, Version: Version(), Dir: a.dir.Join(datadir.Scans), Log: a.log, Meta: a.meta,
		Worker: scan.Process{}, Now: a.cluster.Clock.Latest,
		Spec: a.objects.ScannerWithStandIns, Upstreams: a.objects.Names().Upstreams,
		Open: a.storage.OpenStored, Room: a.roomForScans, Resolve: a.catalog.Resolve,
		Confirm: a.cluster.ConfirmRead, InCluster: a.kubernetes.Needed, InRollouts: a.inRollouts,
		Forward: func(ctx context.Context, to meta.Node, question []byte) ([]byte, error) {
			if a.cluster.Client == nil {
				return nil, meta.ErrUnavailable
			}
			return a.cluster.Client.Scans(ctx, cluster.PeerOf(to), question)
		},
		Cache:  func() scans.Cache { return a.cache },
		Editor: func() scans.Editor { return a.editor() },
	})
}

// roomForScans ends one percent below the limit for uploads, so that scans give way before a push is rejected.
func (a *Appliance) roomForScans() (int64, error) {
	usage, err := a.storage.Usage()
	if err := cmp.Or(a.dir.Unwritable(), a.storage.DiskError(), err); err != nil {
		return 0, err
	}
	room := min(usage.Free, usage.Total*int64(a.cfg.DiskHigh-1)/100-usage.Used)
	if room <= 0 || usage.ByInodes {
		return 0, fmt.Errorf("%w; an administrator can run skerry disk on node %s", scan.ErrRoom, a.cfg.Node)
	}
	var here process.Machine
	if err := here.Check(scan.Memory); err != nil {
		return 0, fmt.Errorf("%w; add memory to node %s, or raise its limit", err, a.cfg.Node)
	}
	return room, nil
}

// inRollouts returns the images that this registry sends to sites, and those that it gets from its centre.
func (a *Appliance) inRollouts() (map[string]meta.InUse, error) {
	all, err := a.sites.AsCentre.Sent()
	if err != nil || !a.sites.AsSite.Joined() {
		return all, err
	}
	received := new(sites.Set)
	all["(from the centre)"] = received
	return all, a.sites.AsSite.Protect(received)
}
