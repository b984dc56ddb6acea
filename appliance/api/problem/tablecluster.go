package problem

// These are the reasons about the cluster of nodes.
//
//nolint:gochecknoglobals // never changed
var (
	NoQuorum = row("NoQuorum", Critical, Cluster, ends(ByRepair),
		"This node cannot reach a leader.",
		"Pushes fail, and pulls need a reachable replica. Start the unreachable nodes. If that is not possible, see "+
			"[Quorum is lost](cluster-repair.md#quorum-is-lost).", Degrades, StopsPushes)
	LeaderUnreachable = row("LeaderUnreachable", Critical, Cluster, ends(ByRepair),
		"The leader is unreachable.",
		"The other nodes have a leader. Check the network and the firewall between it and this node, in both "+
			"directions.", Degrades, StopsPushes)
	NodesAway = row("NodesAway", Warning, Cluster, ends(ByRepair),
		"Some nodes are unreachable.",
		"Start the node, or run `skerry cluster remove` if it is lost.", Degrades)
	NodeUnreachable = row("NodeUnreachable", Warning, Cluster, ends(ByRepair),
		"A connection to a node fails.",
		"The message has the cause. See [Why a node cannot be "+
			"reached](cluster-repair.md#why-a-node-cannot-be-reached).", Degrades)
	NodeRefuses = row("NodeRefuses", Warning, Cluster, ends(ByRepair),
		"A node cannot work with this one.",
		"The process at the address has [another CA, cluster or "+
			"version](cluster-repair.md#why-a-node-cannot-be-reached). Do not run `skerry cluster recover`.", Degrades)
	NodeRefusesWrites = row("NodeRefusesWrites", Warning, Cluster,
		ends(ByRepair, "DiskStalled", "MetadataStalled", "DiskFailed", "DiskMissing"),
		"Pushes are rejected.",
		"Run `skerry status` on the node that the message names.", Degrades)
	NodeBehind = row("NodeBehind", Warning, Cluster, ends(ByRepair),
		"Pulls by tag are rejected.",
		"Pull from another node. Check the disk, the load and the network of this one.", Degrades)
	NodeCopied = row("NodeCopied", Warning, Cluster, ends(ByRepair),
		"A node was started twice.",
		"Stop the process at the reported address. See [A data directory was "+
			"copied](cluster-repair.md#a-data-directory-was-copied).", Degrades)
	NodeRemoved = row("NodeRemoved", Warning, Cluster, ends(ByRepair),
		"This node was removed from the registry.",
		"Use another node. To use this machine again, see [A removed node was started "+
			"again](cluster-repair.md#a-removed-node-was-started-again).", Degrades)
	NodeKeysOutdated = row("NodeKeysOutdated", Warning, Cluster, ends(ByRepair),
		"A node still trusts compromised keys.",
		"Start the node that `--keep` has kept. If it runs and the problem lasts, stop it, and let it "+
			"[rejoin](cluster-repair.md#rejoin-a-node).")
	UpgradeUnfinished = row("UpgradeUnfinished", Note, Cluster, ends(ByRepair),
		"Some nodes run an older release.",
		"[Upgrade](cluster.md#rolling-upgrades-without-downtime) the listed nodes.")
	ClusterIncomplete = row("ClusterIncomplete", Warning, Cluster, ends(ByRepair, "TwoRegistries"),
		"The nodes have not formed one cluster yet.",
		"Start all nodes with the same `peers` and cluster secret. Empty registries then [join "+
			"automatically](cluster.md#set-up-three-nodes).")
	TwoRegistries = row("TwoRegistries", Warning, Cluster, ends(ByRepair),
		"The nodes belong to different registries.",
		"Back up a node that is not ready, because it may have images that the other registry lacks. "+
			"Then give the nodes that are not ready empty data directories, as the message says. See [Two "+
			"registries](kubernetes-operate.md#two-registries-in-one-statefulset).", Degrades)
	RegistryForked = row("RegistryForked", Warning, Cluster, ends(ByRepair),
		"A copy of this registry has used its bucket or its backup directory.",
		"Pulls and pushes continue. Stop all copies but one, and run `skerry cluster claim` on that one. See [A "+
			"registry was cloned or reverted](cluster-repair.md#a-registry-was-cloned-or-reverted).", Local)
	AddressUnreachable = row("AddressUnreachable", Warning, Cluster, ends(ByRepair),
		"Other nodes cannot reach this node.",
		"Correct `--advertise`, or open the port in the firewall.", Degrades)
	DNSUnavailable = row("DNSUnavailable", Warning, Cluster, ends(ByRepair),
		"DNS does not respond.",
		"Repair the name servers. In Kubernetes, check the pods of CoreDNS. The nodes work with IP addresses "+
			"meanwhile.", Degrades)
	ClocksDiffer = row("ClocksDiffer", Warning, Cluster, ends(ByRepair),
		"The clocks of the nodes differ.",
		"Set the clock of the reported machine, and synchronize it with NTP. The node uses the time of the other "+
			"nodes meanwhile.", Degrades)
	BlobsLost = row("BlobsLost", Critical, Cluster, ends(ByRepair),
		"Some layers are on no node.",
		"Push the listed images again, or restore an older backup.", Degrades)
	BlobsCutOff = row("BlobsCutOff", Critical, Cluster, ends(ByRepair, "BlobsLost"),
		"Some layers are only on unreachable nodes.",
		"Start one of the unreachable nodes, mount a missing disk, or push the images again.", Degrades)
	NoActiveNode = row("NoActiveNode", Warning, Cluster, ends(ByRepair),
		"No active node stores blobs.",
		"All nodes that store blobs are draining, so new blobs get only one replica. Run `skerry cluster activate` for "+
			"the nodes that you want to keep.")
	OnlyNodeDraining = row("OnlyNodeDraining", Note, Cluster, ends(ByRepair, "NoActiveNode"),
		"The only node is draining.",
		"Run `skerry cluster activate`. Otherwise the node gives up its blobs when other nodes join.")
	CopiesMissing = row("CopiesMissing", Warning, Cluster, ends(ByRepair, "BlobsCutOff", "BlobsLost"),
		"Some layers have too few replicas.",
		"Start the unreachable nodes, and free space on full ones.", Degrades)
)

// These are the reasons about the registry's pods.
//
//nolint:gochecknoglobals // never changed
var (
	ScaleDownStuck = row("ScaleDownStuck", Warning, Cluster, ends(ByRepair),
		"A pod cannot leave the cluster.",
		"Fix the reported cause, or scale the StatefulSet up again. See [Scale "+
			"down](kubernetes-operate.md#scale-up-or-down).", Degrades)
	PodsUpdating = row("PodsUpdating", Note, Cluster, ends(ByRepair),
		"Drains wait for an update of the pods.",
		"Wait until the update finishes.")
	MembersMissing = row("MembersMissing", Warning, Cluster, ends(ByRepair),
		"The registry has fewer nodes than its StatefulSet has replicas.",
		"Wait for a scale-up to end. After the loss of a machine, [delete its "+
			"claim](kubernetes-operate.md#replace-a-lost-machine).")
	QuorumOnOneMachine = row("QuorumOnOneMachine", Warning, Cluster, ends(ByRepair),
		"The loss of one machine would stop pushes.",
		"[Move a pod](kubernetes-operate.md#move-a-pod) to another machine.")
	QuorumInOneZone = row("QuorumInOneZone", Warning, Cluster, ends(ByRepair, "QuorumOnOneMachine"),
		"The loss of one zone would stop pushes.",
		"[Move a pod](kubernetes-operate.md#move-a-pod) to another zone.")
	PodsHeld = row("PodsHeld", Warning, Cluster, ends(ByRepair),
		"Drains and updates wait, because the registry needs all its running pods.",
		"Start the missing pods, or wait until the blobs are replicated. See [when the wait "+
			"ends](kubernetes-operate.md#if-a-drain-or-an-update-is-stuck).")
	ZoneBudgetLow = row("ZoneBudgetLow", Warning, Cluster, ends(ByRepair),
		"The monthly budget of a zone will run out before the month ends.",
		"Push less, or raise `spec.link.monthlyBytes` of the `Zone`.", Local)
	HoldsInactive = row("HoldsInactive", Warning, Cluster, ends(ByRepair),
		"Skerry may be unable to delay unsafe drains and updates.",
		"Correct the reported cause. If the message names a policy, apply the manifests or the chart of this "+
			"version.")
)
