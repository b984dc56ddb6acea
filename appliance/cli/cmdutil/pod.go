package cmdutil

import (
	"errors"
	"fmt"
	"os"

	"skerry.dev/skerry/appliance/cluster"
	"skerry.dev/skerry/appliance/config/datadir"
)

// PodBackupPage is the command that prints the steps for pods.
const PodBackupPage = "skerry manual kubernetes-operate"

// OwnPod returns the pod in which the command runs. The StatefulSet of packaging/kubernetes sets the variables.
func OwnPod() (p cluster.Pod, ok bool) {
	p = cluster.Pod{Namespace: os.Getenv("NAMESPACE"), Name: os.Getenv("POD")}
	return p, p.Namespace != "" && p.Set() != "" && os.Getenv("KUBERNETES_SERVICE_HOST") != ""
}

// SwitchMaintenance returns the commands that change the setting maintenance and restart the pod. change is =true or -.
func SwitchMaintenance(p cluster.Pod, change string) string {
	return p.Kubectl("set", "env", "statefulset/"+p.Set(), "SKERRY_MAINTENANCE"+change) + " && " + p.Replace(p.Name)
}

// AdviseInPod replaces advice that cannot be followed in a pod, which has one process and one volume. It returns other
// errors unchanged.
func AdviseInPod(err error) error {
	var used *datadir.InUseError
	switch p, ok := OwnPod(); {
	case ok && errors.As(err, &used) && os.Getenv("SKERRY_MAINTENANCE") == "":
		return fmt.Errorf("the registry of this pod uses %s: follow %s, which stops it with: %s",
			used.Dir, PodBackupPage, SwitchMaintenance(p, "=true"))
	case ok && errors.Is(err, datadir.ErrNotEmpty):
		return fmt.Errorf("the volume of this pod is not empty: follow %s, which stops the registry "+
			"and gives all pods new volumes", PodBackupPage)
	}
	return err
}
