package resource

import (
	"fmt"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"
)

// unconfirmedNote is the annotation of a RetentionPolicy that the registry has suspended by itself.
const unconfirmedNote = ownPrefix + "unconfirmed"

// SuspendUnconfirmed suspends the policy until a user resumes it on purpose.
func (o *RetentionObject) SuspendUnconfirmed() {
	o.Spec.Suspend = true
	metav1.SetMetaDataAnnotation(&o.ObjectMeta, unconfirmedNote, "true")
}

// Unconfirmed reports whether the policy waits for a user to resume it.
func (o *RetentionObject) Unconfirmed() bool { return o.Annotations[unconfirmedNote] != "" }

// keepUnconfirmed keeps a RetentionPolicy unconfirmed, unless d has suspend: false, or is an edit that removes the
// field. So a script that applies an old file confirms nothing.
func (d Document) keepUnconfirmed(stored metav1.Object) error {
	next, isPolicy := d.object.(*RetentionObject)
	if !isPolicy || !stored.(*RetentionObject).Unconfirmed() {
		return nil
	}

	var written struct {
		Spec struct {
			Suspend *bool `json:"suspend"`
		} `json:"spec"`
	}
	if err := yaml.Unmarshal(d.text, &written); err != nil {
		return fmt.Errorf("read object: %w", err)
	}

	fileIsSilent := d.Version == "" && written.Spec.Suspend == nil
	if next.Spec.Suspend || fileIsSilent {
		next.SuspendUnconfirmed()
	}
	return nil
}
