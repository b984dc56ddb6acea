package status

import (
	"context"
	"errors"
	"slices"
	"time"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/api/problem"
	"skerry.dev/skerry/appliance/build"
	"skerry.dev/skerry/appliance/cluster"
	"skerry.dev/skerry/appliance/config/datadir"
	"skerry.dev/skerry/blobstore"
	"skerry.dev/skerry/blobstore/stall"
)

// These limit how long a status waits for the disk. Requests to an object store have shorter timeouts of their own.
const (
	diskWait    = 8 * time.Second
	bucketWait  = 20 * time.Second
	stalledWait = 2 * time.Second
)

// ofNode returns the state of the registry without asking other nodes. Its Problems are only those of the parts. If the
// disk does not respond, the status is partial.
func (p *Parts) ofNode(ctx context.Context) (api.Status, error) {
	limit := diskWait
	switch {
	case p.Storage.Stalled() != nil:
		limit = stalledWait
	case p.Storage.Bucket != nil:
		limit = bucketWait
	}
	s, err := stall.Call(&p.Storage.Inquiries, limit, func() (api.Status, error) { return p.fromDisk(ctx) })
	if errors.Is(err, stall.ErrTimeout) {
		s = p.fromMemory()
		s.Partial = true
		s.Unknown = []string{"cannot read the data directory: " + text(err) + "; check its disk and the load of the machine"}
		return s, nil
	}
	return s, err
}

// fromMemory returns the part of the status that needs no disk.
func (p *Parts) fromMemory() api.Status {
	usage, _ := p.Storage.LastUsage() // fromDisk reports the error
	refusal := p.Server.Pushable()
	return api.Status{
		Version: build.Version(), Node: p.Settings.Node, Started: p.Started, Address: p.Addr.String(),
		Leader: p.Cluster.Node.Status().Leading, ReadOnly: p.Objects.ReadOnly(), ReadReady: p.Server.Refused() == nil,
		Isolated:   p.Settings.Isolated,
		WriteReady: refusal == nil, WriteError: text(refusal),
		Behind:     p.Cluster.RefusesReads() || p.Cluster.BehindError() != nil,
		Disk:       p.diskStatus(usage),
		Storage:    p.Storage.Status(),
		Cluster:    p.clusterStatus(),
		Integrity:  p.clusterIntegrity(),
		AuditError: p.Access.Audit.Failure(),
		Problems:   p.nodeFacts().NodeProblems(),
	}
}

func (p *Parts) diskStatus(usage blobstore.Usage) api.DiskStatus {
	return api.DiskStatus{
		Total: usage.Total, Free: usage.Free, Reserve: usage.Reserve, Pressure: usage.State.String(),
		LacksBlobs: p.Storage.LacksBlobs(), FreeUnknown: !usage.Measured(),
	}
}

// fromDisk returns the entire status. It hangs if the disk does.
func (p *Parts) fromDisk(ctx context.Context) (api.Status, error) {
	usage, err := p.Storage.Blobs.Usage()
	if err != nil {
		return api.Status{}, err
	}
	damaged, err := p.Storage.Damaged(ctx) // first, because it may find that the storage fails
	s := p.fromMemory()
	if p.Cluster.DatabaseUnlinked() {
		message := "Node " + p.Settings.Node + ": " + cluster.DatabaseLost + "."
		lost := api.IntegrityProblem{Reason: string(problem.MetadataUnverified), Message: message}
		s.Integrity = append(s.Integrity, lost)
		s.Problems = append(s.Problems, problem.MetadataUnverified.New(message))
	}
	if err != nil {
		s.Unknown = append(s.Unknown, "cannot list the corrupt layers: "+text(err))
	}
	s.Quarantined = damaged
	s.Repair = p.Cluster.RepairStatus()
	s.Missing = p.Storage.Missing(ctx, damaged)
	if s.Contents, err = p.Meta.Stats(); err != nil {
		return api.Status{}, err
	}
	var ofConfig []problem.Problem
	if s.Conditions, ofConfig, err = p.Objects.ConfigState(); err != nil {
		return api.Status{}, err
	}
	if s.Webhooks, err = p.Webhooks.Status(); err != nil {
		return api.Status{}, err
	}
	if rollback, err := p.Meta.Rollback(); err == nil { // otherwise it is shown as unknown
		s.Rollback = &rollback
	}
	s.Disk = p.diskStatus(usage)
	s.Disk.Ephemeral = datadir.Volatile(p.Dir.Origin)
	s.Disk.Evicted = p.Cache.Evictor.Status()
	s.Disk.Unreadable = p.Storage.Unreadable.Now()
	if s.Disk.Unreadable != nil {
		s.Disk.Remedy = datadir.GiveBack(p.Dir.Origin)
	}
	p.addServices(ctx, &s)
	if k := s.Kubernetes; k != nil {
		if k.References, k.Namespace, err = p.Objects.References(); err != nil {
			s.Unknown = append(s.Unknown, "cannot list the Secrets and ConfigMaps in use: "+text(err))
		}
	}
	s.Problems = slices.Concat(s.Problems, ofConfig, p.routeProblems(s.TLS), p.slowProblems())
	return s, nil
}

// addServices adds the state of the parts that report their failures in it.
func (p *Parts) addServices(ctx context.Context, s *api.Status) {
	s.Zone = p.Cluster.ZoneNow("")
	s.Host = p.Objects.ImageHost()
	s.TLS = p.tlsStatus()
	s.Kubernetes = p.Kubernetes.Status()
	s.Policy = p.Policy.Status()
	s.Clock = p.Cluster.Clock.Status().Text
	s.Backup = p.Backups.Status()
	s.Proxies = proxies()
	s.FIPS = p.fipsStatus()
	s.Upstreams = p.Cache.UpstreamStatus()
	for i, u := range s.Upstreams {
		s.Upstreams[i].DeltaNote = p.Cache.DeltaNote(u.Registry)
	}
	p.Cache.CountOpenQuestions(ctx, s.Upstreams)
	s.Zones = p.Cache.ZoneStatus()
	s.Deltas = p.Deltas.Status()
	s.Updates = p.Updates.Status(ctx)
	s.OIDCErrors = p.Access.IssuerFailures()
	s.LDAP = p.Access.Directories.Status()
}

// clusterStatus returns the state of the cluster, or nil on a single node.
func (p *Parts) clusterStatus() *api.ClusterStatus {
	copies := p.Storage.Copies
	pullsUnknown := copies != nil && copies.PullsUnknown() // before the report, because a scan may end in between
	c := p.clusterAndCopies()
	if c.Nodes == 0 {
		return nil
	}
	s := &api.ClusterStatus{
		Nodes: c.Nodes, Away: slices.Sorted(slices.Values(slices.Concat(c.Away, c.Silent))), CutFrom: c.CutFrom,
		Copied: c.Copied, Clocks: c.Clocks, CopiesMissing: c.Few(), Lost: c.Lost, Cut: c.Cut,
		Halted: p.Cluster.Node.Halted() != nil, PullsUnknown: pullsUnknown,
	}
	if copies != nil {
		rule := copies.PushRule()
		s.Uncounted, s.PushNodes, s.PushZones = copies.Uncounted(), rule.Copies, rule.Zones
	}
	if n, known := p.Cluster.Leader(); known {
		s.Leader = n.Name
		if live, err := p.Meta.Node(p.Cluster.Node.LiveLeader(time.Time{})); err == nil && p.Storage.Stalled() != nil {
			s.Leader = live.Name // a stalled log misses elections
		}
	}
	return s
}
