package storage

import (
	"fmt"

	"skerry.dev/skerry/appliance/storage/replicate"
	"skerry.dev/skerry/meta"
)

// CopiesError returns an error if pushes must fail, because too few nodes can take their copies. It reads only memory.
func (s *Store) CopiesError() error {
	if s.Bucket != nil || s.Cluster.SingleNode() {
		return nil
	}
	var all, able []replicate.Place
	for _, n := range s.Meta.Nodes() {
		seen, _ := s.Cluster.LastStatus(n.ID)
		if n.State != meta.NodeActive || n.Role != meta.RoleFull || seen.NeverAnswered || seen.Joining {
			continue
		}
		place := replicate.Place{ID: n.ID, Host: n.Name, Zone: n.Zone}
		all = append(all, place)
		if !s.Cluster.PollFailed(n.ID) && !s.condition(n.ID).Full {
			able = append(able, place)
		}
	}
	policy := s.CopyPolicy()
	want, have := policy.Rule(all), policy.Rule(able)
	const remedy = "respond and have free space; an administrator can see the cause with skerry cluster members"
	switch {
	case policy.Host.Refuse && have.Copies < want.Copies:
		return fmt.Errorf("%w: a push needs %d nodes, and only %d %s", replicate.ErrCopies, want.Copies, have.Copies, remedy)
	case policy.Zone.Refuse && have.Zones < want.Zones:
		return fmt.Errorf("%w: a push needs %d zones, and only the nodes of %d %s",
			replicate.ErrCopies, want.Zones, have.Zones, remedy)
	}
	return nil
}
