package cluster

import "skerry.dev/skerry/appliance/api/problem"

// Problems returns what is wrong between this node and the others. It reads only memory.
func (c *Cluster) Problems() (all []problem.Problem) {
	others := c.Others()
	if len(others) == 0 {
		return nil
	}
	if trouble := c.verdict.Load().problem; trouble != "" {
		all = append(all, problem.AddressUnreachable.New(trouble))
	}
	if trouble := c.names.failure.Load(); trouble != nil {
		all = append(all, problem.DNSUnavailable.New(*trouble))
	}
	leaderless := !c.HasLeader()
	for _, n := range others {
		switch seen, _ := c.LastStatus(n.ID); {
		case seen.refuses():
			all = append(all, problem.NodeRefuses.New(seen.trouble(n)).AffectingNodes(n.Name))
		case seen.cause != nil && seen.away(leaderless):
			all = append(all, problem.NodeUnreachable.New(seen.trouble(n)).AffectingNodes(n.Name))
		}
	}
	return all
}
