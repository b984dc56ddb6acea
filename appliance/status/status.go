package status

import (
	"context"
	"errors"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/build"
	"skerry.dev/skerry/appliance/config/datadir"
	"skerry.dev/skerry/blobstore"
)

// Status returns the state of the registry, without the parts that are too costly for each scrape of the metrics.
func (p *Parts) Status(ctx context.Context) (api.Status, error) {
	usage, err := p.Storage.Blobs.Usage()
	if err != nil {
		return api.Status{}, err
	}
	contents, err := p.Meta.Stats()
	if err != nil {
		return api.Status{}, err
	}
	damaged, err := p.Storage.Quarantined(ctx)
	if err != nil {
		return api.Status{}, err
	}
	conditions, err := p.Objects.Conditions()
	if err != nil {
		return api.Status{}, err
	}
	s := api.Status{
		Version: build.Version(), Node: p.Settings.Node, Zone: p.Cluster.ZoneNow(""), Started: p.Started,
		Address: p.Addr.String(), Host: p.Objects.ImageHost(), Leader: p.Cluster.Node.Status().Leading,
		ReadOnly: p.Objects.ReadOnly(), ReadReady: p.Server.Refused() == nil, Disk: api.DiskStatus{
			Total: usage.Total, Free: usage.Free, Reserve: usage.Reserve, Pressure: usage.State.String(),
			Ephemeral: datadir.Volatile(p.Dir.Origin), Evicted: p.Cache.Evictor.Status(),
			Unreadable: p.Storage.Unreadable.Now(), LacksBlobs: p.Storage.LacksBlobs(),
		},
		TLS:        p.tlsStatus(),
		Storage:    p.Storage.Status(),
		Cluster:    p.clusterStatus(),
		Kubernetes: p.Kubernetes.Status(),
		Policy:     p.Policy.Status(),
		Contents:   contents,
		Clock:      p.Cluster.Clock.Status().Text,
		Backup:     p.Backups.Status(),
		Conditions: conditions,
		Upstreams:  p.Cache.UpstreamStatus(),
		Zones:      p.Cache.ZoneStatus(),
		Deltas:     p.Deltas.Status(),
		Updates:    p.Updates.Status(ctx),
		AuditError: p.Access.Audit.Failure(),
		LDAP:       p.Access.Directories.Status(),
	}
	if s.Webhooks, err = p.Webhooks.Status(); err != nil {
		return api.Status{}, err
	}
	for _, b := range damaged {
		if _, err := p.Storage.Blobs.Stat(ctx, b.Digest); !errors.Is(err, blobstore.ErrNotFound) {
			continue // it was pushed again, or fetched
		}
		if missed, err := p.Storage.Missed(b.Digest); err != nil {
			return api.Status{}, err
		} else if missed {
			s.Quarantined = append(s.Quarantined, b.Digest)
		}
	}
	s.Integrity = p.clusterIntegrity()
	s.Missing = p.Storage.Missing(ctx, s.Quarantined)
	if s.Disk.Unreadable != nil {
		s.Disk.Remedy = datadir.GiveBack(p.Dir.Origin)
	}
	if err := p.Server.Pushable(); err != nil {
		s.WriteError = text(err)
	}
	s.WriteReady = s.WriteError == ""
	return s, nil
}

// clusterStatus returns the state of the cluster, or nil on a single node.
func (p *Parts) clusterStatus() *api.ClusterStatus {
	c := p.clusterAndCopies()
	if c.Nodes == 0 {
		return nil
	}
	s := &api.ClusterStatus{
		Nodes: c.Nodes, Away: c.Away, Copied: c.Copied, Clocks: c.Clocks, CopiesMissing: c.Few(), Lost: c.Lost, Cut: c.Cut,
	}
	if n, known := p.Cluster.Leader(); known {
		s.Leader = n.Name
	}
	return s
}
