package status

import (
	"cmp"
	"errors"
	"slices"

	"skerry.dev/skerry/appliance/cluster/peer"
	"skerry.dev/skerry/blobstore"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/raft"
)

// These keep the response to a poll below its size limit.
const sharedMax, messageMax = 12, 1000

// AddHealth adds the disk and the problems of this node to its response to a poll. It reads only memory, so that a node
// with a hung disk can report that.
func (p *Parts) AddHealth(s *peer.Status) {
	if usage, err := p.Storage.LastUsage(); err == nil {
		s.Capacity = usage.Total
		if usage.State < blobstore.High && p.Storage.Stalled() == nil {
			s.Free = usage.Free
		}
	}
	s.Unhealthy = cmp.Or(p.Cluster.Node.Status().Err, p.Storage.DiskStalled()) != nil
	s.UnreachableLeader = p.Cluster.UnreachableLeader()
	all := slices.Concat(p.ownProblems(), p.writeProblems())
	for _, problem := range all[:min(len(all), sharedMax)] {
		problem.Message = problem.Message[:min(len(problem.Message), messageMax)]
		s.Problems = append(s.Problems, peer.Problem(problem))
	}
}

// ownProblems returns the problems that other nodes cannot see by themselves, except those of integrity.
func (p *Parts) ownProblems() []resource.Problem {
	return slices.Concat(p.stallProblems(), p.Storage.Problems(), p.tlsProblems(), p.Backups.Problems(),
		p.Access.Problems())
}

// stallProblems returns the components of this node that hang or fall behind.
func (p *Parts) stallProblems() (all []resource.Problem) {
	add := func(reason, message string) { all = append(all, resource.Problem{Reason: reason, Message: message}) }
	if err := p.Storage.DiskStalled(); err != nil {
		add("DiskStalled", text(err))
	}
	if err := p.Cluster.Node.Stalled(); err != nil {
		add("MetadataStalled", text(err)+"; check the disk of the data directory, and restart the node if the disk works")
	}
	if p.Cluster.RefusesReads() {
		add("NodeBehind", "pulls by tag are rejected, because changes take too long to arrive; "+
			"check the disk, the load and the network of the node")
	}
	if p.Settings.Output.Blocked() {
		add("LogOutputBlocked", "the log output is blocked, so lines are queued and then dropped; "+
			"check journald or the container runtime, and the disk of the logs")
	}
	return all
}

// writeProblems returns further reasons why only this node refuses pushes. Its own status has them as WriteError.
func (p *Parts) writeProblems() (all []resource.Problem) {
	add := func(reason, message string) { all = append(all, resource.Problem{Reason: reason, Message: message}) }
	if p.Storage.LastPressure() >= blobstore.High {
		add("DiskPressure", "the disk is too full for uploads; run skerry disk on that node")
	}
	if err := p.Cluster.Node.Status().Err; errors.Is(err, raft.ErrFull) || errors.Is(err, raft.ErrStopped) {
		add("NodeRefusesWrites", text(err))
	}
	if err := p.Storage.Err(); err != nil {
		add("NodeRefusesWrites", text(err))
	}
	if p.Cluster.UnreachableLeader() != "" || p.Cluster.Facts().CutFrom != "" {
		add("LeaderUnreachable", "the leader is unreachable; check the network and the firewall between the two nodes")
	}
	return all
}

// peerProblems returns the problems that the other nodes have reported in the last poll, except those in known.
func (p *Parts) peerProblems(known []resource.Problem) (all []resource.Problem) {
	for _, n := range p.Cluster.Others() {
		seen, _ := p.Cluster.LastStatus(n.ID)
		for _, problem := range seen.Problems {
			if !slices.Contains(known, resource.Problem(problem)) {
				all = append(all, resource.Problem{Reason: problem.Reason, Message: "node " + n.Name + ": " + problem.Message})
			}
		}
	}
	return all
}
