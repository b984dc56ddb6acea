package resource

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	operatorv1 "github.com/openshift/api/operator/v1"

	registryv1 "github.com/openshift/api/imageregistry/v1"

	"skerry.dev/skerry/appliance/plain"
)

// Kubernetes is the result of the last reading of the objects in a Kubernetes cluster that configure the registry. The
// leader reads them, and stores the result for all nodes. The zero value means that the registry has its own objects.
type Kubernetes struct {
	Server string   `json:"server,omitempty"` // the address of the API server
	Kinds  []string `json:"kinds,omitempty"`  // the kinds whose objects come from the cluster
	// ClusterID identifies the cluster that has these objects. It is empty if unknown.
	ClusterID string `json:"clusterID,omitempty"`
	// Ignored has a line for each field of the Config that the manifest of the StatefulSet overrules.
	Ignored []string `json:"ignored,omitempty"`
	// Invalid has, by kind, the reason why the newest object is refused. The previous object stays in force.
	Invalid map[string]string `json:"invalid,omitempty"`
	// Unknown has, by kind, the fields that are set but belong to a later version of the API.
	Unknown map[string][]string `json:"unknown,omitempty"`
	Trouble string              `json:"trouble,omitempty"` // the error of the last reading or change
	Failed  string              `json:"failed,omitempty"`  // the part of Trouble that is not about references
	Trust   string              `json:"trust,omitempty"`   // the problem of the trusted certificates
	// Workload is the StatefulSet of the registry. It is nil if the registry runs outside the cluster.
	Workload *Workload `json:"workload,omitempty"`
	Internal string    `json:"internal,omitempty"` // host and port for pods and nodes
	Default  string    `json:"default,omitempty"`  // host of the default route
	Hosts    []string  `json:"hosts,omitempty"`    // of the other routes
	Routes   []string  `json:"routes,omitempty"`   // the problems of routes, one sentence each
	Mode     string    `json:"mode,omitempty"`     // the import mode if image.config sets no mode
	NodeCA   *NodeCA   `json:"nodeCA,omitempty"`   // nil if the cluster needs no node-ca, or it cannot be read
	// NoService is the problem, with its remedy, if the Service of the pods is missing. Failed has it too.
	NoService string `json:"noService,omitempty"`
	// PrunerJob is why the pruner's CronJob does not follow the ImagePruner.
	PrunerJob string `json:"prunerJob,omitempty"`
	// Hazards are the ways in which OpenShift's running operator can damage the registry. They can be set without Kinds.
	Hazards []string `json:"hazards,omitempty"`
}

// A NodeCA is the state of the DaemonSet node-ca, which installs trusted CAs on the machines of an OpenShift cluster.
type NodeCA struct {
	Missing   bool  `json:"missing,omitempty"`
	Available int32 `json:"available"` // pods
	Rolling   bool  `json:"rolling,omitempty"`
}

const nodeCAMissing = "There is no DaemonSet node-ca: machines do not learn whose certificates to trust"

// conditions returns the conditions that OpenShift's operator has for the DaemonSet. It returns nil if n is nil.
func (n *NodeCA) conditions() []operatorv1.OperatorCondition {
	const available, progressing = "NodeCADaemonAvailable", "NodeCADaemonProgressing"
	all := []operatorv1.OperatorCondition{
		condition(available, true, "AsExpected", ""), condition(progressing, false, "AsExpected", ""),
		controllerCondition("NodeCADaemonControllerDegraded", ""),
	}
	switch {
	case n == nil:
		return nil
	case n.Missing:
		return []operatorv1.OperatorCondition{
			condition(available, false, "NotFound", nodeCAMissing), condition(progressing, false, "NotFound", ""),
			controllerCondition("NodeCADaemonControllerDegraded", nodeCAMissing),
		}
	case n.Available == 0:
		all[0] = condition(available, false, "NoAvailableReplicas", "No pod of the DaemonSet node-ca is available")
	}
	if n.Rolling {
		all[1] = condition(progressing, true, "Progressing", "The pods of the DaemonSet node-ca are being replaced")
	}
	return all
}

// A Workload is the StatefulSet whose pods are the nodes of the registry.
type Workload struct {
	Namespace  string `json:"namespace"`
	Name       string `json:"name"`
	Generation int64  `json:"generation"`
	Replicas   int32  `json:"replicas"` // the desired number of pods
	Ready      int32  `json:"ready"`
	Updated    int32  `json:"updated"` // pods with the current template
	Ephemeral  bool   `json:"ephemeral,omitempty"`
}

// Owns reports whether the object of a [Kind.Single] kind comes from the Kubernetes cluster.
func (k Kubernetes) Owns(kind string) bool { return slices.Contains(k.Kinds, kind) }

// Kubectl returns the kubectl command with a verb for an object in the Kubernetes cluster.
func (k Kind) Kubectl(verb string, at Place) string {
	command := plain.Command("kubectl", verb, strings.TrimSuffix(k.Plural+"."+k.Group, "."), at.Name)
	if at.Namespace != "" {
		command += " --namespace " + at.Namespace
	}
	return command
}

// refuse sets Progressing and Degraded in conditions if the newest object of a kind is invalid.
func (k Kubernetes) refuse(kind, reason string, conditions []operatorv1.OperatorCondition) {
	wrong := k.Invalid[kind]
	if wrong == "" {
		return
	}
	for i, c := range conditions {
		switch c.Type {
		case "Progressing":
			conditions[i] = condition(c.Type, true, "Error", "Unable to apply resources: "+wrong)
		case "Degraded":
			conditions[i] = condition(c.Type, true, reason, "What was valid last stays in force: "+wrong)
		}
	}
}

// progressing returns the condition Progressing while the cluster differs from the objects, and nil otherwise.
func (k Kubernetes) progressing() *operatorv1.OperatorCondition {
	p := condition("Progressing", true, "Error", "Unable to apply resources: "+k.Trouble)
	if k.Trouble != "" {
		return &p
	}
	w := k.Workload
	if w == nil || w.Updated >= w.Replicas && w.Ready >= w.Replicas {
		return nil
	}
	p.Reason = "DeploymentNotCompleted"
	p.Message = fmt.Sprintf("Of %d pods %d are ready, and %d as they should be", w.Replicas, w.Ready, w.Updated)
	return &p
}

// unmet returns a line for each field of the newest object of a kind that this version does not know.
func (k Kubernetes) unmet(kind string) (lines []string) {
	for _, path := range k.Unknown[kind] {
		lines = append(lines, path+": this version of the registry does not know it")
	}
	return lines
}

func (w Workload) generations() []operatorv1.GenerationStatus {
	return []operatorv1.GenerationStatus{{
		Group: "apps", Resource: "statefulsets", Namespace: w.Namespace, Name: w.Name, LastGeneration: w.Generation,
	}}
}

// restartInstructions returns the instructions to start a removed registry that runs in pods. The user must start the
// pods, because no process is left to notice a change of the object. Without pods, restartInstructions returns "".
func (c Config) restartInstructions(f ConfigFacts) string {
	w := f.Kubernetes.Workload
	if w == nil {
		return ""
	}
	text := ""
	if c.Storage.Local() && c.Storage.Managed == registryv1.StorageManagementStateManaged {
		text = " until its pods are gone, and goes with them (spec.storage.managementState)"
	}
	return text + fmt.Sprintf(". To have it again, set managementState to Managed, and start its pods: "+
		"kubectl scale statefulset %s --namespace %s --replicas %d", w.Name, w.Namespace, cmp.Or(f.Cluster.Nodes, 1))
}
