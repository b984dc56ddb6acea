package status

import (
	"errors"

	"skerry.dev/skerry/appliance/api/problem"
	"skerry.dev/skerry/appliance/config/datadir"
	"skerry.dev/skerry/raft"
)

// logProblems calls add with the corruption and the read errors in the log of this node. It reads only memory.
func (p *Parts) logProblems(add func(reason problem.Reason, message string)) {
	if err := p.Cluster.Node.LogWarning(); err != nil {
		add(problem.LogUnverified, "cannot verify its metadata log: "+datadir.Named(err.Error())+". It keeps trying. "+
			"Check its disk, or that of the leader if the error names it.")
	}
	damage := p.Cluster.Node.Damage()
	if damage == nil {
		return
	}
	remedy := "It gets a snapshot from the leader when the other nodes have a quorum"
	switch {
	case len(p.Cluster.Others()) == 0:
		remedy = "The latest changes may be lost. Stop the registry, and run skerry check --repair --salvage"
	case errors.Is(damage, raft.ErrVoteLost):
		remedy = "Remove the node, and let it join again with a new data directory"
	}
	add(problem.LogCorrupt, "has a corrupt metadata log ("+datadir.Named(damage.Error())+"), so it "+
		p.haltedService()+". Check its disk. "+remedy+"; see skerry manual node-repair#the-log-is-corrupt.")
}
