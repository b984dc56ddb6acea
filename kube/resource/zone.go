package resource

import (
	"fmt"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// ZoneKind is the name of the kind Zone.
const ZoneKind = "Zone"

func zoneKind() Kind {
	return Kind{
		Name: ZoneKind, Group: "skerry.dev", Version: "v1", Plural: "zones", Short: "zone", Many: true,
		funcs: kindFuncsOf(kindFuncs[*ZoneObject]{
			fields: zoneFields, validate: func(o *ZoneObject, p *problems) { validateLinkLimits(o.Spec.Link, p) },
		}),
	}
}

// A ZoneObject has the limits for a site with some nodes. Its name is the zone of these nodes.
type ZoneObject struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`

	Spec ZoneSpec `json:"spec,omitempty"`
}

// ZoneSpec has the settings of a zone.
type ZoneSpec struct {
	Link LinkLimits `json:"link,omitzero"`
}

// SwaggerDoc explains the object.
func (ZoneObject) SwaggerDoc() map[string]string {
	return map[string]string{
		"": "Zone is a site whose line to the others is slow, or costs money. Its name is that which nodes there have " +
			"as their zone.",
		"spec": "what is known of it",
	}
}

// SwaggerDoc explains the fields.
func (ZoneSpec) SwaggerDoc() map[string]string {
	return map[string]string{
		"link": "how many bytes of blobs its nodes take in from other zones and other registries, and when",
	}
}

// ReadZone returns the limits of a stored Zone.
func ReadZone(doc []byte) (*Link, error) {
	var o ZoneObject
	if err := Unmarshal(doc, &o); err != nil {
		return nil, fmt.Errorf("read stored %s: %w", ZoneKind, err)
	}
	return o.Spec.Link.limits(), nil
}

func zoneFields() []Field {
	return fields(Honoured, "", "spec.link.", `bytesPerSecond monthlyBytes
		windows[].days windows[].from windows[].to windows[].bytesPerSecond`)
}
