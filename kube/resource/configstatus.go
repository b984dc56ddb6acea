package resource

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	registryv1 "github.com/openshift/api/imageregistry/v1"
	operatorv1 "github.com/openshift/api/operator/v1"

	"skerry.dev/skerry/appliance/api/problem"
)

// ConfigFacts is the state of the node from which the status of a Config is computed.
type ConfigFacts struct {
	Version   string // of the registry
	Serving   bool   // pulls are served
	Writes    string // why pushes are refused although the registry is not read-only; "" if they are accepted
	Ephemeral bool   // the data directory is in memory
	// Bucket is the object store in use. It is nil if the blobs are in the data directory.
	Bucket *Bucket
	// Storage is spec.storage with the values from its Secret.
	Storage Storage
	// Move is the state of the move to Storage. It is nil if Storage is in use already, or if no move is requested.
	Move *Move
	// Overruled is the reason why the node ignores Storage, or "" if it does not.
	Overruled string
	// Routes has the problem of each route that is not served as specified, by name.
	Routes map[string]string
	// RouteCertificates has the problems of the Secrets of routes that a Kubernetes cluster serves.
	RouteCertificates []string
	// Image is the reason why image.config cannot be read. Trust is the problem of its additionalTrustedCA. Both are "" if
	// there is no problem.
	Image, Trust string
	Cluster      Cluster
	// Problems are the other problems of the node. Causes explain the problems of Cluster, so the status lists them after
	// those problems.
	Problems, Causes []problem.Problem
	// Kubernetes describes the Kubernetes cluster that has the objects. It is zero if the registry has its own objects.
	Kubernetes Kubernetes
	Since      Since
}

// ConfigWithStatus returns a stored Config with the status that OpenShift's operator would give it.
func ConfigWithStatus(doc []byte, f ConfigFacts) ([]byte, error) {
	var o registryv1.Config
	if err := Unmarshal(doc, &o); err != nil {
		return nil, fmt.Errorf("read stored %s: %w", ConfigKind, err)
	}
	c, err := ReadConfig(doc)
	if err != nil {
		return nil, err
	}
	tree, err := treeOf(doc)
	if err != nil {
		return nil, err
	}
	o.Status.ObservedGeneration = o.Generation
	o.Status.Version = f.Version
	if f.Serving {
		o.Status.ReadyReplicas = int32(f.Cluster.ready()) //nolint:gosec // a number of nodes
	}
	if w := f.Kubernetes.Workload; w != nil {
		o.Status.Generations = w.generations()
		if !f.Cluster.Leaderless { // only a leader keeps w up to date
			o.Status.ReadyReplicas = w.Ready
		}
	}
	o.Status.Storage = appliedStorage(o.Spec.Storage, f)
	o.Status.StorageManaged = o.Status.Storage.ManagementState == registryv1.StorageManagementStateManaged
	o.Status.Conditions = append(c.conditions(f),
		f.storageExists(),
		controllerCondition("ImageConfigControllerDegraded", f.Image),
		controllerCondition("ImageRegistryCertificatesControllerDegraded", cmp.Or(f.Trust, f.Kubernetes.Trust)),
		unmetCondition(c.unmet(tree, f)))
	f.Kubernetes.refuse(ConfigKind, string(problem.VerificationFailed), o.Status.Conditions)
	o.Status.Conditions = append(o.Status.Conditions, f.Kubernetes.NodeCA.conditions()...)
	if f.Bucket != nil && f.Bucket.Storage.Encrypted {
		o.Status.Conditions = append(o.Status.Conditions, f.Bucket.encrypted())
	}
	stamp(o.Status.Conditions, f.Since)
	return encode(o)
}

// conditions returns the conditions Available, Progressing, Degraded and Removed.
func (c Config) conditions(f ConfigFacts) []operatorv1.OperatorCondition {
	if c.State == Unmanaged {
		const unmanaged = "The registry configuration is set to unmanaged mode: " +
			"it continues as it was, changes are not acted upon"
		return []operatorv1.OperatorCondition{
			condition("Available", true, "Unmanaged", unmanaged),
			condition("Progressing", false, "Unmanaged", unmanaged),
			condition("Degraded", false, "Unmanaged", unmanaged),
			condition("Removed", false, "", ""),
		}
	}
	if c.State == Removed {
		text := "The registry is removed: requests are rejected, its data is kept" + c.restartInstructions(f)
		return []operatorv1.OperatorCondition{
			condition("Available", true, "Removed", text),
			condition("Progressing", false, "Removed", text),
			condition("Degraded", false, "Removed", text),
			condition("Removed", true, "Removed", text),
		}
	}
	return []operatorv1.OperatorCondition{
		c.available(f), c.progressing(f), degraded(append(f.NodeProblems(), c.notInForce(f)...)),
		condition("Removed", false, "", ""),
	}
}

func (c Config) available(f ConfigFacts) operatorv1.OperatorCondition {
	if f.Kubernetes.NoService != "" {
		return condition("Available", false, "ServiceNotFound", "The registry is unreachable: "+f.Kubernetes.NoService)
	}
	if f.Cluster.Nodes > 1 {
		return f.Cluster.available()
	}
	if c.Replicas > 1 {
		return condition("Available", true, "MinimumAvailability", fmt.Sprintf(
			"The registry has minimum availability: 1 of %d replicas, which is this node", c.Replicas))
	}
	return condition("Available", true, "Ready", "The registry is ready")
}

func (c Config) progressing(f ConfigFacts) operatorv1.OperatorCondition {
	if p := f.Kubernetes.progressing(); p != nil {
		return *p
	}
	if f.Move != nil {
		return f.Move.progressing()
	}
	if p := f.Cluster.progressing(); p != nil {
		return *p
	}
	return condition("Progressing", false, "Ready", "The registry is ready")
}

// degraded returns the condition Degraded for a list of problems. Its reason is that of the first one that degrades.
func degraded(all []problem.Problem) operatorv1.OperatorCondition {
	var reason problem.Reason
	var lines []string
	for _, p := range all {
		if p.Line != "" {
			reason = cmp.Or(reason, p.Reason)
			lines = append(lines, p.Line)
		}
	}
	return condition("Degraded", len(lines) > 0, string(reason), strings.Join(lines, "\n"))
}

func controllerCondition(kind, trouble string) operatorv1.OperatorCondition {
	if trouble == "" {
		return condition(kind, false, "AsExpected", "")
	}
	return condition(kind, true, "Error", trouble)
}

// unmet returns a line for each value of the object that has no effect in this registry.
func (c Config) unmet(tree map[string]any, f ConfigFacts) []string {
	all := configFields()
	pods := f.Kubernetes.Workload != nil
	if pods {
		all = slices.DeleteFunc(all, func(f Field) bool { return f.Verdict == InPods })
	}
	lines := slices.Concat(unmet(all, tree, nil), f.Kubernetes.unmet(ConfigKind), f.Kubernetes.Ignored)
	if !pods {
		lines = append(append(lines, c.unmetReplicas(f.Cluster.Nodes)...), unmetSpread(tree)...)
	}
	for path, l := range map[string]Limits{"read": c.Reads, "write": c.Writes} {
		if l.MaxRunning == 0 && l.MaxInQueue > 0 {
			lines = append(lines, "spec.requests."+path+".maxInQueue: does nothing without maxRunning")
		}
	}
	if c.Storage.Managed == registryv1.StorageManagementStateManaged && (!pods || !c.Storage.Local()) {
		lines = append(lines, "spec.storage.managementState: Managed; the data is never deleted with the registry")
	}
	if !zero(at(tree, "spec.storage.s3.keyID")) && at(tree, "spec.storage.s3.encrypt") != true {
		lines = append(lines, "spec.storage.s3.keyID: does nothing without encrypt")
	}
	if f.Overruled != "" {
		lines = append(lines, "spec.storage: "+f.Overruled)
	}
	if at(tree, "spec.managementState") == nil || at(tree, "spec.managementState") == "" {
		lines = append(lines, "spec.managementState: missing; taken for Managed")
	}
	return sorted(lines)
}
