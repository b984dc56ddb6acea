package resource

import (
	"cmp"
	"strings"

	registryv1 "github.com/openshift/api/imageregistry/v1"
	operatorv1 "github.com/openshift/api/operator/v1"
)

// A Bucket is the object store that holds the blobs.
type Bucket struct {
	Storage  Storage // without credentials; see [StorageInUse]
	Location string  // the name for messages
	By       string  // the source of the choice, for messages; "" means spec.storage
	Trouble  string  // why the object store cannot be used; "" if it can
	Untested bool    // the first check since the start has not ended
}

// BucketUntested is the reason of the condition StorageExists while the bucket is [Bucket].Untested.
const BucketUntested = "BucketUntested"

// A Move is the state of a spec.storage that differs from the storage in use.
type Move struct {
	Reason   string // the reason in the conditions
	Text     string // why the storage is not in use, or which step is running
	UnderWay bool   // the move is being tried or carried out, and nothing has failed
	Retried  bool   // the registry tries again by itself
}

// The reasons of a Move. Where OpenShift's operator has a reason for the same case, the text is the operator's.
const (
	MoveNotConfigured = "StorageNotConfigured"    // a field, a Secret or a ConfigMap is missing
	MoveUnreachable   = "Unable to Access Bucket" // the object store refuses requests, or does not answer
	MoveHoldsBlobs    = "StorageHoldsBlobs"       // the storage in use has blobs, which would be left behind
	MoveUnderWay      = "Configuration Changed"
)

// progressing returns the condition Progressing. As in OpenShift's operator, it is true while a failed move is retried.
func (m Move) progressing() operatorv1.OperatorCondition {
	const kind = "Progressing"
	switch {
	case m.UnderWay:
		return condition(kind, true, "DeploymentNotCompleted", m.Text)
	case m.Retried:
		return condition(kind, true, "Error", "Unable to apply resources: "+m.Text)
	}
	return condition(kind, false, "Error", "Unable to apply resources: "+m.Text)
}

// exists returns the condition StorageExists while spec.storage asks for s, and s is not in use.
func (m Move) exists(s Storage) operatorv1.OperatorCondition {
	c := condition("StorageExists", false, m.Reason, m.Text)
	if m.UnderWay {
		c.Status = operatorv1.ConditionUnknown
		c.Reason = strings.TrimSpace(s.Kind + " " + m.Reason)
	}
	return c
}

// exists returns the condition StorageExists of an object store in use.
func (b Bucket) exists() operatorv1.OperatorCondition {
	if b.Trouble != "" {
		return condition("StorageExists", false, MoveUnreachable, b.Location+": "+b.Trouble)
	}
	if b.Untested {
		c := condition("StorageExists", false, BucketUntested, b.Location+" has not responded since the start")
		c.Status = operatorv1.ConditionUnknown
		return c
	}
	text := b.Location
	if b.By != "" {
		text += ", by " + b.By
	}
	return condition("StorageExists", true, storageKindNamed(b.Storage.Kind).exists, text)
}

// encrypted returns the condition StorageEncrypted of an object store that encrypts.
func (b Bucket) encrypted() operatorv1.OperatorCondition {
	text := "the service encrypts what it keeps"
	if !storageKindNamed(b.Storage.Kind).encrypts {
		text = b.Storage.Kind + " is asked to encrypt each blob with " + cmp.Or(b.Storage.Settings.KMSKey, "a key of its own")
	}
	return condition("StorageEncrypted", true, "Encryption Successful", text)
}

// fleeting describes when an ephemeral data directory is lost, for messages.
func (f ConfigFacts) fleeting() string {
	if w := f.Kubernetes.Workload; w != nil && w.Ephemeral {
		return "is on a volume that ends with its pod"
	}
	return "is in memory and ends with the machine's power"
}

func (f ConfigFacts) storageExists() operatorv1.OperatorCondition {
	const kind = "StorageExists"
	switch {
	case f.Move != nil:
		return f.Move.exists(f.Storage)
	case f.Bucket != nil:
		return f.Bucket.exists()
	case f.Storage.Kind == "EmptyDir" && f.Ephemeral:
		return condition(kind, true, "Creation Successful",
			"EmptyDir storage successfully created: the data directory "+f.fleeting())
	case f.Storage.Kind == "EmptyDir":
		return condition(kind, true, "Creation Successful",
			"EmptyDir storage successfully created: the data directory, which outlives the process")
	case f.Ephemeral:
		return condition(kind, false, "PVC Issues Found",
			"the data directory "+f.fleeting()+": put it on a disk, or set spec.storage.emptyDir if that is intended")
	case f.Storage.Kind == "":
		return condition(kind, true, "PVC Exists", "the data directory; spec.storage names none, which means this")
	}
	return condition(kind, true, "PVC Exists", "the data directory")
}

// appliedStorage returns the storage in use, in the form of spec.storage.
func appliedStorage(spec storageSpec, f ConfigFacts) storageSpec {
	state := cmp.Or(spec.ManagementState, registryv1.StorageManagementStateUnmanaged)
	switch {
	case f.Bucket != nil:
		spec = f.Bucket.Storage.spec()
	case !f.Storage.Local() || f.Storage.Kind == "":
		spec = storageSpec{PVC: new(registryv1.ImageRegistryConfigStoragePVC)}
	}
	spec.ManagementState = state
	return spec
}

// spec is the reverse of storageOf, for an object store.
func (s Storage) spec() storageSpec {
	if write := storageKindNamed(s.Kind).write; write != nil {
		return write(s)
	}
	return storageSpec{}
}
