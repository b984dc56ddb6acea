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

// Kubernetes is what came of the objects by which a cluster configures the registry, as of
// the last look at them. The node that looks tells it all others. The zero value says
// that the objects are here.
type Kubernetes struct {
	Server string   `json:"server,omitempty"` // the address of its API
	Kinds  []string `json:"kinds,omitempty"`  // whose objects are there
	// Invalid says, by kind, why the newest object is not in force but the one before.
	Invalid map[string]string `json:"invalid,omitempty"`
	// Unknown names, by kind, fields that are set and of a later version of the API.
	Unknown map[string][]string `json:"unknown,omitempty"`
	Trouble string              `json:"trouble,omitempty"` // what could not be read, or done
	Trust   string              `json:"trust,omitempty"`   // the same, of certificates
	// Workload is what the registry's pods are of; nil: it runs beside the cluster.
	Workload *Workload `json:"workload,omitempty"`
	Internal string    `json:"internal,omitempty"` // host and port for pods and nodes
	Default  string    `json:"default,omitempty"`  // host of the default route
	Hosts    []string  `json:"hosts,omitempty"`    // of the other routes
	Routes   []string  `json:"routes,omitempty"`   // what is wrong with routes, each in a sentence
	Mode     string    `json:"mode,omitempty"`     // of imports, where image.config does not say
	NodeCA   *NodeCA   `json:"nodeCA,omitempty"`   // nil: the cluster is not to have one, or it cannot be read
}

// A NodeCA is the DaemonSet by which an OpenShift's machines learn whom to trust.
type NodeCA struct {
	Missing   bool  `json:"missing,omitempty"`
	Available int32 `json:"available"` // pods
	Rolling   bool  `json:"rolling,omitempty"`
}

// conditions are those that OpenShift's operator has for it.
func (n *NodeCA) conditions() []operatorv1.OperatorCondition {
	const available, progressing = "NodeCADaemonAvailable", "NodeCADaemonProgressing"
	const missing = "There is no DaemonSet node-ca: machines do not learn whose certificates to trust"
	all := []operatorv1.OperatorCondition{
		condition(available, true, "AsExpected", ""), condition(progressing, false, "AsExpected", ""),
		controllerCondition("NodeCADaemonControllerDegraded", ""),
	}
	switch {
	case n == nil:
		return nil
	case n.Missing:
		return []operatorv1.OperatorCondition{
			condition(available, false, "NotFound", missing), condition(progressing, false, "NotFound", ""),
			controllerCondition("NodeCADaemonControllerDegraded", missing),
		}
	case n.Available == 0:
		all[0] = condition(available, false, "NoAvailableReplicas", "No pod of the DaemonSet node-ca is available")
	}
	if n.Rolling {
		all[1] = condition(progressing, true, "Progressing", "The pods of the DaemonSet node-ca are being replaced")
	}
	return all
}

// A Workload is the StatefulSet that the registry's nodes are pods of.
type Workload struct {
	Namespace  string `json:"namespace"`
	Name       string `json:"name"`
	Generation int64  `json:"generation"`
	Replicas   int32  `json:"replicas"` // that there are to be
	Ready      int32  `json:"ready"`
	Updated    int32  `json:"updated"` // that are as they should be
	Ephemeral  bool   `json:"ephemeral,omitempty"`
}

// Owns reports whether the objects of a kind are the cluster's.
func (k Kubernetes) Owns(kind string) bool { return slices.Contains(k.Kinds, kind) }

// Edit is the command that changes an object which a cluster has.
func (k Kind) Edit(name string) string {
	command := plain.Command("kubectl", "edit", strings.TrimSuffix(k.Plural+"."+k.Group, "."), name)
	if k.Namespace != "" {
		command += " --namespace " + k.Namespace
	}
	return command
}

// refuse says in conditions that the newest object of a kind cannot be.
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

// progressing is the condition while something is not as the objects say, or nil.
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

// unmet is what the newest object of a kind says and this version does not know.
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

// comeback says how a registry is had again whose pods are gone, and nobody who would see
// that it is wanted.
func (c Config) comeback(f ConfigFacts) string {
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
