package problem

// These are the reasons about the settings and the node.
//
//nolint:gochecknoglobals // never changed
var (
	RequestsRefused = row("RequestsRefused", Critical, General, ends(ByRepair),
		"This node rejects all requests.",
		"If the node is stopping, wait. If it is [fenced](cluster-repair.md#fenced-nodes), use another node. "+
			"Otherwise set `managementState: Managed` in `config.imageregistry`.", StopsPushes)
	WritesRefused = row("WritesRefused", Critical, General,
		ends(ByRepair, "DiskStalled", "MetadataStalled", "DiskFailed", "DiskMissing"),
		"Pushes are rejected.",
		"The message has the cause. Look it up under [A push fails](troubleshooting.md#a-push-fails).", Degrades)
	ReadOnly = row("ReadOnly", Warning, General, ends(ByRepair),
		"The registry is set to read-only.",
		"To allow pushes, set `read-only` in `skerry.yaml` and `readOnly` in `config.imageregistry` to `false`.")
	Isolated = row("Isolated", Warning, General, ends(ByRepair),
		"The registry contacts no other server.",
		"Restart without `--isolated` if this is your only registry with this data.")
	StateUnknown = row("StateUnknown", Warning, General, ends(ByRepair),
		"A part of the state is unknown.",
		"A check could not run. Fix the reported cause, and run `skerry status` again.", Unknown)
	RestartNeeded = row("RestartNeeded", Note, General, ends(ByRepair),
		"Some settings take effect only after a restart.",
		"Restart the node, or set the listed settings back and reload.")
	AuditLogFailing = row("AuditLogFailing", Warning, General, ends(ByRepair),
		"The audit log cannot be written.",
		"Follow the remedy in the message. The ordinary log has the records meanwhile.", Degrades)
	LogOutputBlocked = row("LogOutputBlocked", Warning, General, ends(ByRepair),
		"The log output is blocked.",
		"Check journald or the container runtime, and the disks of the logs. Queued lines are lost if the process "+
			"exits. When the queue is full, further lines are dropped. If audit records cannot be queued, changes "+
			"get HTTP 503.", Degrades)
	Progressing = row("Progressing", Note, General, ends(ByRepair),
		"A change is in progress.",
		"Wait until it finishes.")
	FieldsNotApplicable = row("skerry.dev/FieldsNotApplicable", Note, General, ends(ByRepair),
		"A field of the Config has no effect.",
		"Remove the field from the `Config`, or ignore the note.")
	ImageConfigInvalid = row("ImageConfigControllerDegraded", Warning, General, ends(ByRepair),
		"image.config cannot be used.",
		"Correct the reported field of `image.config`.")
	ReloadFailed = row("ReloadFailed", Warning, General, ends(ByRepair),
		"The changed settings were not applied, and the next start can fail.",
		"Correct the file, and run `skerry reload`. Do not restart before that succeeds.", Local)
	ProxyInvalid = row("ProxyInvalid", Warning, General, ends(ByRepair),
		"A proxy variable is invalid.",
		"Correct the [variable](configuration.md#use-an-outgoing-http-proxy), and restart the node. Until then, the "+
			"node ignores it.", Local)
	NoFileDescriptors = row("NoFileDescriptors", Critical, General, ends(ByRepair),
		"No file descriptors are free.",
		"Raise `LimitNOFILE` or `fs.file-max`, or find the client that keeps connections open with `ss -tn`.",
		Degrades, StopsPushes)
)

// These are the reasons about objects from files.
//
//nolint:gochecknoglobals // never changed
var (
	ObjectsDirFails = row("ObjectsDirFails", Warning, Files, ends(ByRepair),
		"The files of objects-dir are not in force.",
		"Correct the file that the message names, and run `skerry reload`. After "+
			"`revoked credentials were not restored`, put a new hash into that file. Without a quorum, the node "+
			"retries automatically.", Local)
	ObjectsDirDiffers = row("ObjectsDirDiffers", Warning, Files, ends(ByRepair),
		"The nodes have different files in objects-dir.",
		"Give all nodes the [same files](gitops.md#read-a-directory-at-each-start), and reload each. This is normal "+
			"during an update, and after a manual sync of other files.")
	ObjectsLeftAlone = row("ObjectsLeftAlone", Warning, Files, ends(ByRepair),
		"An object does not follow objects-dir.",
		"If a [guard](gitops.md#delete-objects) has kept the object, restore its file, delete it by hand, or follow "+
			"the message. If Kubernetes owns it, remove it from the files.")
	ObjectOverridden = row("ObjectOverridden", Note, Files, ends(ByRepair),
		"A command overrides the file of an object.",
		"When the [emergency](gitops.md#emergency-actions-stay-in-force) is over, change the file, or undo the "+
			"command.")
	SiteJoinFails = row("SiteJoinFails", Warning, Files, ends(ByRepair),
		"The site cannot join with site-join-file.",
		"Check the [file](gitops.md#join-a-centre) and the connection to the centre. If the token has expired, "+
			"write a new one into the file.", Local)
)

// These are the reasons about the clock.
//
//nolint:gochecknoglobals // never changed
var (
	ClockBehind = row("ClockBehind", Warning, Clock, ends(ByRepair),
		"The clock is behind.",
		"Set the clock. If it is right, it was ahead earlier, so run `skerry clock accept`. See [The clock is "+
			"wrong](node-repair.md#the-clock-is-wrong).", Degrades)
	ClockJumped = row("ClockJumped", Warning, Clock, ends(ByRepair),
		"The clock has jumped forward.",
		"Check the clock, and set it back if it is wrong. If it is right, wait an hour or run `skerry clock accept`.",
		Degrades)
)
