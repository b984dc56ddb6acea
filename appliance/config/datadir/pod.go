package datadir

import "os"

// These are the remedies for paths in a pod, whose root file system is read-only.
const (
	PodMountRemedy = "in a pod, mount a volume, as skerry manual kubernetes-install#mount-files-and-directories shows"
	PodAuditRemedy = "in a pod, remove audit-log to get the records in the pod's log, or set it to a file on a volume, " +
		"such as " + ServiceData + "/audit.log"
)

// InPod reports whether this process runs in a Kubernetes pod.
func InPod() bool { return os.Getenv("KUBERNETES_SERVICE_HOST") != "" }
