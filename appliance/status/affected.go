package status

import (
	"cmp"
	"slices"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/api/problem"
	"skerry.dev/skerry/appliance/cluster/peer"
)

// withAffected adds the affected things that the part which reports a problem cannot name.
func (p *Parts) withAffected(found problem.Problem, s api.Status) problem.Problem {
	if found.Reason == problem.CertificateDegraded {
		for _, c := range s.TLS.Certificates {
			if c.Error != "" {
				found = found.Affecting(c.Names...)
			}
		}
	}
	if !isOfOneNode(found.Reason) {
		return found
	}

	// The list has a problem only once if several nodes have it.
	found = found.AffectingNodes(cmp.Or(found.Node, p.Settings.Node))
	hasReason := func(told peer.Problem) bool { return told.Reason == string(found.Reason) }
	for _, n := range p.Cluster.Others() {
		seen, _ := p.Cluster.LastStatus(n.ID)
		if slices.ContainsFunc(seen.Local, found.Same) || slices.ContainsFunc(seen.Problems, hasReason) {
			found = found.AffectingNodes(n.Name)
		}
	}
	return found
}

// isOfOneNode reports whether each node with this problem needs a repair of its own.
func isOfOneNode(reason problem.Reason) bool {
	return slices.Contains([]problem.Reason{
		problem.DiskMissing, problem.DiskFailed, problem.DiskStalled, problem.DiskPressure, problem.DiskQuotaUsedUp,
		problem.NoInodes, problem.FilesUnreadable, problem.DataEphemeral, problem.DataOnFileShare,
		problem.CheckpointsFail, problem.MetadataStalled, problem.ScrubFails, problem.ScrubOverdue,
		problem.BlobsDamaged, problem.BlobFilesMissing, problem.BlobsMissing, problem.BlobsLinked,
		problem.BackupFailed, problem.BackupOverdue, problem.BackupNotFreed, problem.BackupDiskHeld,
		problem.NodeBehind, problem.NodeRefusesWrites, problem.LeaderUnreachable, problem.ZoneUnknown,
		problem.LogOutputBlocked, problem.AuditLogFailing, problem.NoFileDescriptors, problem.ProxyInvalid,
	}, reason)
}
