package problem

// These are the reasons about the migration from OpenShift's integrated registry.
//
//nolint:gochecknoglobals // never changed
var (
	Standby = row("Standby", Note, Kubernetes, ends(ByRepair),
		"Skerry is in standby. OpenShift's integrated registry serves the cluster.",
		"Take the [next step](openshift-migration.md#load-the-images).", Steps)
	PushesPaused = row("PushesPaused", Warning, Kubernetes, ends(ByRepair, "ServiceMisdirected"),
		"Skerry is in standby, and the fence pauses all pushes.",
		"[Switch](openshift-migration.md#switch), or delete the fence.", Steps)
	ServiceMisdirected = row("ServiceMisdirected", Critical, Kubernetes, ends(ByRepair),
		"Pulls fail, because the Service leads to both registries or none.",
		"Give the Service to one registry, with a command from the message.", Steps)
	MigrationAtRisk = row("MigrationAtRisk", Warning, Kubernetes, ends(ByRepair, "ServiceMisdirected"),
		"The migration from the integrated registry is at risk.",
		"Complete the [preparation](openshift-migration.md#start-skerry-in-standby), as the message says.", Steps)
	MigrationUnfinished = row("MigrationUnfinished", Note, Kubernetes, ends(ByRepair),
		"Skerry serves the cluster. The integrated registry still exists.",
		"[Finish the migration](openshift-migration.md#finish).", Steps)
	MigrationLeftovers = row("MigrationLeftovers", Warning, Kubernetes, ends(ByRepair),
		"The migration has left objects behind.",
		"Run the [remaining commands](openshift-migration.md#finish).", Steps)
)
