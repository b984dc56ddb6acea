package problem

// These are the reasons about the Kubernetes cluster.
//
//nolint:gochecknoglobals // never changed
var (
	VerificationFailed = row("VerificationFailed", Warning, Kubernetes, ends(ByRepair),
		"An object of the cluster is invalid.",
		"Correct the object with `kubectl`. The last valid one applies meanwhile.", Degrades)
	ConfigNotApplied = row("ConfigNotApplied", Warning, Kubernetes, ends(ByRepair),
		"A part of the cluster's Config is not applied.",
		"Correct the reported field, or apply `packaging/kubernetes/operator.yaml` if a permission is missing.")
	RepositoriesLocked = row("RepositoriesLocked", Note, Kubernetes, ends(ByRepair),
		"Some projects have locked repositories.",
		"[Give the images to the project](imagestreams.md#give-the-images-back), or retire them.")
	NodeCAMissing = row("NodeCADaemonControllerDegraded", Warning, Kubernetes, ends(ByRepair),
		"The DaemonSet node-ca is missing.",
		"Restore OpenShift's DaemonSet `node-ca`. Machines get no new CAs without it.")
	KubernetesAway = row("KubernetesAway", Warning, Kubernetes, ends(ByRepair),
		"The Kubernetes cluster is unreachable. Its last known permissions apply.",
		"Check the API server and the network. If the message has `Unauthorized`, the token has expired: [create "+
			"the kubeconfig again](kubernetes.md#a-registry-beside-the-cluster), and restart. If the API server is "+
			"overloaded, give the registry's user a `FlowSchema` with a higher priority.", Unknown, Local)
	KeysUnknown = row("KeysUnknown", Warning, Kubernetes, ends(ByRepair),
		"Service accounts cannot log in while the cluster is unreachable.",
		"Bind the ClusterRole `system:service-account-issuer-discovery` to the user of the kubeconfig.")
	ProjectsUnknown = row("ProjectsUnknown", Warning, Kubernetes, ends(ByRepair),
		"Skerry cannot read the projects. Known projects cannot pull or push, and others may get a deleted project's "+
			"images.",
		"If the registry may not read namespaces, apply the manifests of this version.")
	PermissionsMissing = row("PermissionsMissing", Warning, Kubernetes, ends(ByRepair),
		"The registry lacks permissions for image streams.",
		"Apply the manifests or the chart of this version. Without the permission for ConfigMaps, deleted streams "+
			"return after a restart. Without `get images`, a repeated push does not restore a pruned `Image`.", Local)
	PrunerJobDiffers = row("PrunerJobDiffers", Warning, Kubernetes, ends(ByRepair),
		"The CronJob image-pruner does not follow the ImagePruner.",
		"[Correct the CronJob](openshift.md#installations-with-the-override). If the CronJob or a permission is "+
			"missing, add the component `packaging/openshift/override`. Meanwhile, the history of image streams grows.")
	OperatorConflict = row("OperatorConflict", Warning, Kubernetes, ends(ByRepair),
		"OpenShift's registry operator can damage this registry.",
		"Complete the [installation](openshift.md#replace-the-integrated-registry), as the message says. Until then, "+
			"do not delete the `Config` or set it to `Removed`, because the operator can then empty the bucket.")
	TriggersFail = row("TriggersFail", Warning, Kubernetes, ends(ByRepair),
		"Workloads are not updated to new images of their tags.",
		"If Skerry cannot list workloads, apply `packaging/kubernetes/access.yaml`. If the message names an "+
			"admission policy, check it. If it names a namespace, [allow triggers "+
			"there](kubernetes-install.md#limit-triggers), or remove the workload's annotation. "+
			"`kubectl get events -A --field-selector reason=ImageTriggerFailed` lists the workloads.")
	UsageUnknown = row("UsageUnknown", Warning, Kubernetes, ends(ByRepair),
		"Pruning is paused until Skerry can read which images the Kubernetes cluster needs.",
		"If a permission is missing, apply `packaging/kubernetes/access.yaml` of this version. Otherwise check the "+
			"API server, and give all nodes the same kubeconfig. If the cluster is gone permanently, remove "+
			"`kubeconfig` from the settings of all nodes.")
	ZoneUnknown = row("ZoneUnknown", Warning, Kubernetes, ends(ByRepair),
		"The zone of this machine in the cluster is unknown.",
		"Apply `packaging/kubernetes/access.yaml`, or set `zone`.", Local)
	StreamChangesRejected = row("StreamChangesRejected", Warning, Kubernetes, ends(ByRepair),
		"The cluster rejects changes of image streams.",
		"Run `skerry kube status` for the causes. Correct them, and run `skerry kube retry`.", Local)
	StreamTagsBehind = row("StreamTagsBehind", Warning, Kubernetes, ends(ByRepair),
		"Some tags cannot follow their image streams.",
		"Run `skerry kube check`. It lists each tag with the cause.", Local)
	UpdateServiceFails = row("UpdateServiceFails", Warning, Kubernetes, ends(ByRepair),
		"The update service offers no updates of OpenShift.",
		"Load a bundle with graph data and releases, or correct the "+
			"[`UpdateGraph`](air-gaps-openshift.md#turn-on-the-update-service), as the message says.")
)

// These are the reasons about the Secrets and ConfigMaps of the Kubernetes cluster.
//
//nolint:gochecknoglobals // never changed
var (
	ClusterObjectUnreadable = row("ClusterObjectUnreadable", Warning, Kubernetes, ends(ByRepair),
		"Some objects cannot be read.",
		"Restore the permission, or move the object to [a namespace that Skerry "+
			"reads](kubernetes.md#use-the-clusters-secrets-and-configmaps).")
	ClusterObjectDeleted = row("ClusterObjectDeleted", Warning, Kubernetes, ends(ByRepair),
		"The copy of a deleted object is in force.",
		"Create the Secret or ConfigMap again, or remove its copy with `skerry delete`.")
	ClusterObjectWins = row("ClusterObjectWins", Note, Kubernetes, ends(ByRepair),
		"The cluster's object has replaced the registry's.",
		"Check that you want [the cluster's object](kubernetes.md#use-the-clusters-secrets-and-configmaps). The "+
			"note ends after 7 days.")
)
