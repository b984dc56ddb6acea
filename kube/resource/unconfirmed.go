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

// keepUnconfirmed keeps an unconfirmed RetentionPolicy suspended, unless d is an edit, or has a value for spec.suspend.
// So a script that applies an old file confirms nothing.
func (d Document) keepUnconfirmed(stored metav1.Object) error {
	next, isPolicy := d.object.(*RetentionObject)
	if !isPolicy || d.Version != "" || stored.GetAnnotations()[unconfirmedNote] == "" {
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

	if written.Spec.Suspend == nil {
		next.SuspendUnconfirmed()
	}
	return nil
}
