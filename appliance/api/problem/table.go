package problem

// These are the reasons about the settings and the node.
//
//nolint:gochecknoglobals // never changed
var (
	RequestsRefused     = row("RequestsRefused", Critical, General, "This node rejects all requests.", StopsPushes)
	WritesRefused       = row("WritesRefused", Critical, General, "Pushes are rejected.", Degrades)
	ReadOnly            = row("ReadOnly", Warning, General, "The registry is set to read-only.")
	Isolated            = row("Isolated", Warning, General, "The registry contacts no other server.")
	StateUnknown        = row("StateUnknown", Warning, General, "A part of the state is unknown.", Unknown)
	RestartNeeded       = row("RestartNeeded", Note, General, "Some settings take effect only after a restart.")
	AuditLogFailing     = row("AuditLogFailing", Warning, General, "The audit log cannot be written.", Degrades)
	LogOutputBlocked    = row("LogOutputBlocked", Warning, General, "The log output is blocked.", Degrades)
	Progressing         = row("Progressing", Note, General, "A change is in progress.")
	FieldsNotApplicable = row("skerry.dev/FieldsNotApplicable", Note, General, "A field of the Config has no effect.")
	ImageConfigInvalid  = row("ImageConfigControllerDegraded", Warning, General, "image.config cannot be used.")

	ReloadFailed = row("ReloadFailed", Warning, General,
		"The settings are not in use, and the next start can fail.", Local)
	NoFileDescriptors = row("NoFileDescriptors", Critical, General,
		"No file descriptors are free.", Degrades, StopsPushes)
)

// These are the reasons about objects from files.
//
//nolint:gochecknoglobals // never changed
var (
	ObjectsDirFails   = row("ObjectsDirFails", Warning, Files, "The files of objects-dir are not in force.", Local)
	ObjectsDirDiffers = row("ObjectsDirDiffers", Warning, Files, "The nodes have different files in objects-dir.")
	ObjectsLeftAlone  = row("ObjectsLeftAlone", Warning, Files, "An object does not follow objects-dir.")
	ObjectOverridden  = row("ObjectOverridden", Note, Files, "A command overrides the file of an object.")
	SiteJoinFails     = row("SiteJoinFails", Warning, Files, "The site cannot join with site-join-file.", Local)
)

// These are the reasons about the disk and the bucket.
//
//nolint:gochecknoglobals // never changed
var (
	DiskMissing          = row("DiskMissing", Critical, Disk, "The disk for blobs is not mounted.", Degrades, StopsPushes)
	DiskFailed           = row("DiskFailed", Critical, Disk, "The disk for blobs has failed.", Degrades, StopsPushes)
	DiskStalled          = row("DiskStalled", Critical, Disk, "The disk does not respond.", Degrades, StopsPushes)
	DiskPressure         = row("DiskPressure", Warning, Disk, "The disk is nearly full.", Local)
	DiskQuotaUsedUp      = row("DiskQuotaUsedUp", Warning, Disk, "The disk quota is used up.", Degrades)
	NoInodes             = row("NoInodes", Warning, Disk, "The disk has too few free inodes.", Degrades)
	EvictionFails        = row("EvictionFails", Warning, Disk, "The disk is still full.")
	VolumeEphemeral      = row("PVC Issues Found", Warning, Disk, "The data is lost with the pod.")
	FilesUnreadable      = row("FilesUnreadable", Critical, Disk, "Some files cannot be read.", Local)
	StorageFails         = row("StorageFails", Critical, Disk, "The object store cannot be used.", StopsPushes)
	BucketUntested       = row("BucketUntested", Warning, Disk, "The object store is not checked yet.")
	NoRedirects          = row("NoRedirects", Note, Disk, "Clients are not redirected to the object store.")
	StorageNotConfigured = row("StorageNotConfigured", Warning, Disk, "The new storage lacks a setting.", Degrades)
	StorageHoldsBlobs    = row("StorageHoldsBlobs", Warning, Disk, "The old storage still has blobs.", Degrades)
	StorageUnreachable   = row("Unable to Access Bucket", Warning, Disk, "The new storage cannot be used.", Degrades)

	DataEphemeral = row("DataEphemeral", Critical, Disk,
		"All data is lost when the machine or the container stops.", Local)
	BucketWritesFail = row("BucketWritesFail", Critical, Disk,
		"The object store does not accept new layers.", Degrades)
)

// These are the reasons about maintenance and quotas.
//
//nolint:gochecknoglobals // never changed
var (
	CollectionFails = row("CollectionFails", Warning, Disk, "The last garbage collection has failed.", Local)
	PruningFails    = row("PruningFails", Warning, Disk, "The last run of the pruner has failed.", Local)
	RetentionFails  = row("RetentionFails", Warning, Disk, "The retention rules cannot be applied.", Local)
	PruningMissed   = row("PruningMissed", Warning, Disk, "The pruner has missed a scheduled run.", Local)
	RetentionMissed = row("RetentionMissed", Warning, Disk, "Retention has missed a scheduled run.", Local)
	ScrubFails      = row("ScrubFails", Warning, Disk, "The scheduled verification of the layers has failed.", Local)
	ScrubOverdue    = row("ScrubOverdue", Warning, Disk, "The verification of the layers is overdue.", Local)

	RetentionUnordered = row("RetentionUnordered", Warning, Disk, "Retention keeps imported tags of unknown age.", Local)
	CheckpointsFail    = row("CheckpointsFail", Warning, Disk, "The metadata cannot be saved.", Local)
	LogRepaired        = row("LogRepaired", Note, Disk, "This node has repaired its metadata log.")
	QuotaHigh          = row("QuotaHigh", Warning, Disk, "More than 80% of a quota is used.")
	QuotaUsedUp        = row("QuotaUsedUp", Warning, Disk, "A quota is used up, so pushes that exceed it are rejected.")

	RetentionUnconfirmed = row("RetentionUnconfirmed", Warning, Disk, "Retention needs a confirmation after the upgrade.")
	RuleNamesNamespace   = row("RuleNamesNamespace", Warning, Disk, "A rule names a namespace, but does not apply to it.")
)

// These are the reasons about damaged data.
//
//nolint:gochecknoglobals // never changed
var (
	BlobsDamaged      = row("BlobsDamaged", Critical, Disk, "Some layers are corrupt.", Local)
	BlobFilesMissing  = row("BlobFilesMissing", Critical, Disk, "The files of some layers are missing.", Local)
	BlobsMissing      = row("BlobsMissing", Warning, Disk, "Most blobs of a node are missing.", Degrades)
	BlobsUnreadable   = row("BlobsUnreadable", Critical, Disk, "Some layers cannot be read.", Degrades)
	ManifestsCorrupt  = row("ManifestsCorrupt", Critical, Disk, "Some manifests are corrupt.", Degrades)
	MetadataCorrupt   = row("MetadataCorrupt", Critical, Disk, "The metadata of a node is corrupt.", Degrades)
	MetadataDiffers   = row("MetadataDiffers", Critical, Disk, "The nodes have different metadata.", Degrades)
	MetadataStalled   = row("MetadataStalled", Critical, Disk, "The metadata is stalled.", Degrades, StopsPushes)
	MetadataRepaired  = row("MetadataRepaired", Note, Disk, "This node has repaired its metadata.")
	NoSpareCopy       = row("NoSpareCopy", Note, Disk, "Only a backup could repair corrupt metadata.")
	DeletionSuspended = row("DeletionSuspended", Warning, Disk, "Garbage collection is suspended.", Degrades)
	LogCorrupt        = row("LogCorrupt", Critical, Disk, "The metadata log of a node is corrupt.", Degrades)
	NodeDiverged      = row("NodeDiverged", Critical, Disk, "The nodes disagree about acknowledged changes.", Degrades)

	MetadataUnverified = row("MetadataUnverified", Warning, Disk,
		"It is unknown whether the metadata is intact.", Degrades)
	LogUnverified = row("LogUnverified", Warning, Disk,
		"It is unknown whether the metadata log is intact.", Degrades)
)

// These are the reasons about the cluster of nodes.
//
//nolint:gochecknoglobals // never changed
var (
	NoQuorum           = row("NoQuorum", Critical, Cluster, "This node cannot reach a leader.", Degrades, StopsPushes)
	LeaderUnreachable  = row("LeaderUnreachable", Critical, Cluster, "The leader is unreachable.", Degrades, StopsPushes)
	NodesAway          = row("NodesAway", Warning, Cluster, "Some nodes are unreachable.", Degrades)
	NodeUnreachable    = row("NodeUnreachable", Warning, Cluster, "A connection to a node fails.", Degrades)
	NodeRefuses        = row("NodeRefuses", Warning, Cluster, "A node cannot work with this one.", Degrades)
	NodeRefusesWrites  = row("NodeRefusesWrites", Warning, Cluster, "Pushes are rejected.", Degrades)
	NodeBehind         = row("NodeBehind", Warning, Cluster, "Pulls by tag are rejected.", Degrades)
	NodeCopied         = row("NodeCopied", Warning, Cluster, "A node was started twice.", Degrades)
	NodeRemoved        = row("NodeRemoved", Warning, Cluster, "This node was removed from the registry.", Degrades)
	NodeKeysOutdated   = row("NodeKeysOutdated", Warning, Cluster, "A node still trusts compromised keys.")
	UpgradeUnfinished  = row("UpgradeUnfinished", Note, Cluster, "Some nodes run an older release.")
	TwoRegistries      = row("TwoRegistries", Warning, Cluster, "The nodes belong to different registries.", Degrades)
	AddressUnreachable = row("AddressUnreachable", Warning, Cluster, "Other nodes cannot reach this node.", Degrades)
	DNSUnavailable     = row("DNSUnavailable", Warning, Cluster, "DNS does not respond.", Degrades)
	ClocksDiffer       = row("ClocksDiffer", Warning, Cluster, "The clocks of the nodes differ.", Degrades)
	BlobsLost          = row("BlobsLost", Critical, Cluster, "Some layers are on no node.", Degrades)
	BlobsCutOff        = row("BlobsCutOff", Critical, Cluster, "Some layers are only on unreachable nodes.", Degrades)
	CopiesMissing      = row("CopiesMissing", Warning, Cluster, "Some layers have too few replicas.", Degrades)
)

// These are the reasons about the registry's pods.
//
//nolint:gochecknoglobals // never changed
var (
	ScaleDownStuck     = row("ScaleDownStuck", Warning, Cluster, "A pod cannot leave the cluster.", Degrades)
	PodsUpdating       = row("PodsUpdating", Note, Cluster, "Drains wait for an update of the pods.")
	MembersMissing     = row("MembersMissing", Warning, Cluster, "The registry has fewer members than replicas.")
	QuorumOnOneMachine = row("QuorumOnOneMachine", Warning, Cluster, "The loss of one machine would stop pushes.")
	QuorumInOneZone    = row("QuorumInOneZone", Warning, Cluster, "The loss of one zone would stop pushes.")

	PodsHeld = row("PodsHeld", Warning, Cluster,
		"Drains and updates wait, because the registry cannot spare a pod.")
	ZoneBudgetLow = row("ZoneBudgetLow", Warning, Cluster,
		"The monthly budget of a zone will not last.", Local)
	HoldsInactive = row("HoldsInactive", Warning, Cluster,
		"Drains and updates may not follow the state of the registry.")
)

// These are the reasons about the clock.
//
//nolint:gochecknoglobals // never changed
var (
	ClockBehind = row("ClockBehind", Warning, Clock, "The clock is behind.", Degrades)
	ClockJumped = row("ClockJumped", Warning, Clock, "The clock has jumped forward.", Degrades)
)

// These are the reasons about certificates.
//
//nolint:gochecknoglobals // never changed
var (
	CertificateDegraded = row("CertificateDegraded", Warning, Certificates, "A certificate has a problem.", Degrades)
	CertificateEnds     = row("CertificateEnds", Warning, Certificates, "A certificate expires soon.", Local)
	RouteDegraded       = row("RouteDegraded", Warning, Certificates, "A route does not work.", Degrades)

	CAFileExpires = row("CAFileExpires", Warning, Certificates, "The CA file that clients have expires.")

	TLSProblem = row("TLSProblem", Warning, Certificates,
		"Clients may get a wrong address or certificate.", Local)
	TrustedCAsInvalid = row("ImageRegistryCertificatesControllerDegraded", Warning, Certificates,
		"The trusted CAs cannot be used.")
)

// These are the reasons about backups.
//
//nolint:gochecknoglobals // never changed
var (
	BackupFailed   = row("BackupFailed", Warning, Backups, "The last backup has failed.", Degrades)
	BackupOverdue  = row("BackupOverdue", Warning, Backups, "A backup is overdue.", Degrades)
	BackupNotFreed = row("BackupNotFreed", Warning, Backups, "Old backups were not deleted.", Degrades)
	BackupDiskHeld = row("BackupDiskHeld", Warning, Backups, "The service holds the backup disk.", Degrades)
	BackupOld      = row("BackupOld", Note, Backups, "The last good backup is older than 8 days.")
	BackupProblem  = row("BackupProblem", Warning, Backups, "A backup needs attention.")

	BackupKeyKept = row("BackupKeyKept", Warning, Backups, "Backups are encrypted to the recipients of a former node.")
)

// These are the reasons about the Kubernetes cluster.
//
//nolint:gochecknoglobals // never changed
var (
	VerificationFailed = row("VerificationFailed", Warning, Kubernetes, "An object of the cluster is invalid.", Degrades)
	ConfigNotApplied   = row("ConfigNotApplied", Warning, Kubernetes, "A part of the cluster's Config is not applied.")
	RepositoriesLocked = row("RepositoriesLocked", Note, Kubernetes, "Some projects have locked repositories.")
	NodeCAMissing      = row("NodeCADaemonControllerDegraded", Warning, Kubernetes, "The DaemonSet node-ca is missing.")

	KubernetesAway = row("KubernetesAway", Warning, Kubernetes,
		"The Kubernetes cluster is unreachable. Its last known permissions apply.", Unknown, Local)
	KeysUnknown = row("KeysUnknown", Warning, Kubernetes,
		"Service accounts cannot log in while the cluster is unreachable.")
	ProjectsUnknown = row("ProjectsUnknown", Warning, Kubernetes,
		"Known projects cannot pull or push, and others may get a deleted project's images.")
	TriggersFail = row("TriggersFail", Warning, Kubernetes,
		"Workloads are not updated to new images of their tags.")
	UsageUnknown = row("UsageUnknown", Warning, Kubernetes,
		"For now nothing is pruned, until the cluster reports again which images it uses.")
	ZoneUnknown = row("ZoneUnknown", Warning, Kubernetes,
		"The zone of this machine in the cluster is unknown.", Local)
	StreamChangesRejected = row("StreamChangesRejected", Warning, Kubernetes,
		"The cluster rejects changes of image streams.", Local)
	StreamTagsBehind = row("StreamTagsBehind", Warning, Kubernetes,
		"Some tags cannot follow their image streams.", Local)
	UpdateServiceFails = row("UpdateServiceFails", Warning, Kubernetes,
		"The update service offers no updates of OpenShift.")
)

// These are the reasons about the Secrets and ConfigMaps of the Kubernetes cluster.
//
//nolint:gochecknoglobals // never changed
var (
	ClusterObjectUnreadable = row("ClusterObjectUnreadable", Warning, Kubernetes, "Some objects cannot be read.")

	ClusterObjectDeleted = row("ClusterObjectDeleted", Warning, Kubernetes,
		"The copy of a deleted object is in force.")
	ClusterObjectWins = row("ClusterObjectWins", Note, Kubernetes,
		"The cluster's object has replaced the registry's.")
)

// These are the reasons about logins.
//
//nolint:gochecknoglobals // never changed
var (
	LDAPRefused  = row("LDAPRefused", Warning, Logins, "A directory rejects the registry's bind credentials.", Degrades)
	LDAPAway     = row("LDAPAway", Warning, Logins, "A directory cannot be used.", Local)
	LDAPFails    = row("LDAPFails", Warning, Logins, "Logins with a directory fail.", Local)
	LDAPCheck    = row("LDAPCheck", Warning, Logins, "Some users or roles are out of sync with a directory.")
	LDAPInsecure = row("LDAPInsecure", Warning, Logins, "Passwords go to a directory in clear text.")
	OIDCFails    = row("OIDCFails", Warning, Logins, "Logins with an OIDC issuer can fail.", Local)

	OIDCIssuerPublic = row("OIDCIssuerPublic", Warning, Logins, "Strangers can log in with the OIDC issuer.", Local)
	OIDCRuleLiteral  = row("OIDCRuleLiteral", Warning, Logins, "A required claim probably matches no token.", Local)
	OIDCGroupOverage = row("OIDCGroupOverage", Warning, Logins, "An OIDC issuer omits the groups of a user.", Local)
)

// These are the reasons about tokens.
//
//nolint:gochecknoglobals // never changed
var (
	TokenExpiring = row("TokenExpiring", Warning, Tokens, "A token expires soon.")
	TokenExpired  = row("TokenExpired", Warning, Tokens, "A token has expired.")
)

// These are the reasons about images from other registries.
//
//nolint:gochecknoglobals // never changed
var (
	UpstreamFails         = row("UpstreamFails", Warning, Upstreams, "An upstream is unavailable.")
	UpstreamRefusesLogin  = row("UpstreamRefusesLogin", Warning, Upstreams, "An upstream rejects the credentials.")
	CredentialsShared     = row("CredentialsShared", Warning, Upstreams, "Caches with different readers share a login.")
	PullSecretInvalid     = row("PullSecretInvalid", Warning, Upstreams, "Credentials for upstreams cannot be read.")
	BudgetLow             = row("BudgetLow", Warning, Upstreams, "The monthly budget of an upstream will not last.")
	MirrorsBehind         = row("MirrorsBehind", Warning, Upstreams, "Some mirrors are not up to date.")
	RateInBits            = row("RateInBits", Warning, Upstreams, "A bandwidth limit may be eight times too high.")
	PolicyCertificateEnds = row("PolicyCertificateEnds", Warning, Upstreams, "A certificate of the image policy expires.")

	PolicyInvalid = row("PolicyInvalid", Critical, Upstreams,
		"The image policy has an error, so it may reject or admit the wrong images.")
)

// These are the reasons about webhooks.
//
//nolint:gochecknoglobals // never changed
var (
	WebhookFails  = row("WebhookFails", Warning, Webhooks, "A webhook does not get its events.")
	EventsGivenUp = row("EventsGivenUp", Note, Webhooks, "Some events of a webhook were given up.")
)

// These are the reasons about sites and their centre.
//
//nolint:gochecknoglobals // never changed
var (
	SitesUnknown       = row("SitesUnknown", Warning, Sites, "The state of the rollouts is unknown.", Unknown)
	SiteFailed         = row("SiteFailed", Warning, Sites, "This site cannot get all images of its centre.")
	CentreAway         = row("CentreAway", Note, Sites, "This site has no contact with its centre.")
	CentreRejectsLogin = row("CentreRejectsLogin", Warning, Sites, "The centre rejects the credentials of this site.")
	SitesHeld          = row("SitesHeld", Warning, Sites, "The sites get no changes, because this registry was restored.")
	RolloutDegraded    = row("RolloutDegraded", Warning, Sites, "A rollout accepts no new images.")
	SitesAway          = row("SitesAway", Warning, Sites, "More than 10% of the sites have not reported for an hour.")
	SitesDuplicated    = row("SitesDuplicated", Warning, Sites, "Two registries use the credentials of one site.")
	SitesFailed        = row("SitesFailed", Warning, Sites, "Some sites have failed.")

	RolloutMayBeOld  = row("RolloutMayBeOld", Warning, Sites, "A rollout may not send the newest imported images.")
	RolloutUnordered = row("RolloutUnordered", Note, Sites, "Other tags can displace the releases of a rollout.")
)

// These are the reasons about vulnerability scans.
//
//nolint:gochecknoglobals // never changed
var (
	ScanDatabaseStale       = row("ScanDatabaseStale", Warning, Scans, "The vulnerability database is stale.")
	ScanDatabasesAccumulate = row("ScanDatabasesAccumulate", Warning, Scans, "Old vulnerability databases take up space.")
	ScansPaused             = row("ScansPaused", Warning, Scans, "Vulnerability scans are paused.")
	ScanLayersUnread        = row("ScanLayersUnread", Warning, Scans, "Some layers could not be scanned.")
	ScanNodeReplaced        = row("ScanNodeReplaced", Note, Scans, "Another node scans than the Scanner names.")
	ScanAllowlistIdle       = row("ScanAllowlistIdle", Note, Scans, "Entries of the allowlist have no effect.")

	RolloutMixesDatabase = row("RolloutMixesDatabase", Warning, Scans,
		"A rollout mixes the vulnerability database with other images.")
	CriticalImagesInUse = row("CriticalImagesInUse", Warning, Scans,
		"Images in use have a critical vulnerability that has a fix.")
	ScansUnavailable = row("ScansUnavailable", Warning, Scans,
		"The results of vulnerability scans are unavailable.", Unknown)
	ScanDatabaseMissing = row("ScanDatabaseMissing", Warning, Scans,
		"The registry lacks the configured vulnerability database.")
	ScanDatabaseUnusable = row("ScanDatabaseUnusable", Warning, Scans,
		"The latest vulnerability database cannot be used.")
)
