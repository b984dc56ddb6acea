package standby

import "cmp"

// These are the commands of appliance/doc/openshift-migration.md.
const (
	oc         = "oc -n " + namespace + " "
	deployment = "deployment/" + registryName

	loadCommand          = "skerry bundle load --streams old"
	checkCommand         = "skerry kube check"
	fenceCommand         = "oc apply -f packaging/openshift/standby/fence.yaml"
	unfenceCommand       = "oc delete --ignore-not-found validatingwebhookconfiguration/" + fenceName
	awaitOldPodsCommand  = oc + "delete pods -l " + sharedLabel + "," + hashLabel // open connections could still push
	selectCommand        = oc + "set selector service/" + registryName + " " + sharedLabel
	switchCommand        = selectCommand + "," + nameLabel + "=skerry"
	resumePruningCommand = `oc patch imagepruner cluster --type merge -p '{"spec": {"suspend": false}}'`
	numberPortCommand    = oc + "patch service/" + registryName +
		` -p '{"spec": {"ports": [{"port": 5000, "targetPort": 5000}]}}'`

	requireCommand = "sh packaging/openshift/standby/require.sh "
	// disconnectCommand restarts the old containers. Machines and routers follow the endpoints within the pause.
	// It tries each pod, and fails if one fails. zsh splits only the output of a command into words.
	disconnectCommand = requireCommand + "switched && sleep 10 && pods=$(" + oc + "get pods -o name -l " +
		sharedLabel + "," + hashLabel + ` --field-selector status.phase=Running) && (code=0; for pod in $(echo "$pods"); ` +
		"do " + oc + `exec "$pod" -- sh -c 'kill 1' || code=1; done; exit $code)`
	checkedSwitchCommand = checkCommand + " && " + switchCommand + " && " + disconnectCommand
)

// pinCommand returns the command that gives the Service to the newest pods of the integrated registry.
func (f Facts) pinCommand() string {
	hash := "HASH"
	if len(f.old.pods) > 0 {
		hash = f.old.pods[0].labels[hashLabel]
	}

	pin := selectCommand + "," + hashLabel + "=" + hash
	if f.namedPort {
		return numberPortCommand + " && " + pin
	}
	return pin
}

// copyCommand returns the command that copies the storage of the integrated registry into the directory old. It follows
// the Deployment, because the Config may already have another storage for Skerry.
func (f Facts) copyCommand() string {
	setting := func(name string) string { return f.old.settings["REGISTRY_STORAGE_"+name] }
	switch f.old.settings["REGISTRY_STORAGE"] {
	case "s3":
		command := "aws s3 sync s3://" + setting("S3_BUCKET") + "/docker old/docker"
		if endpoint := setting("S3_REGIONENDPOINT"); endpoint != "" {
			command += " --endpoint-url " + endpoint
		}
		return command
	case "gcs":
		return "gcloud storage rsync --recursive gs://" + setting("GCS_BUCKET") + "/docker old/docker"
	case "azure":
		return "mkdir -p old/docker && azcopy sync https://" + setting("AZURE_ACCOUNTNAME") + ".blob." +
			cmp.Or(setting("AZURE_REALM"), "core.windows.net") + "/" + setting("AZURE_CONTAINER") + "/docker old/docker"
	case "oss":
		return "ossutil sync oss://" + setting("OSS_BUCKET") + "/docker/ old/docker/"
	case "swift":
		return "swift download " + setting("SWIFT_CONTAINER") + " --prefix files/ --output-dir old --skip-identical"
	}
	// oc rsync with the Deployment could choose a pod of Skerry, because the selector matches both.
	pod, _ := f.servingPod()
	return "mkdir -p old && " + oc + "rsync " + cmp.Or(pod.name, "POD") + ":/registry/ old --exclude=_uploads"
}
