package apiserver

import (
	"bytes"
	"cmp"

	"google.golang.org/protobuf/encoding/protowire"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/util/json"
	"sigs.k8s.io/yaml"

	"skerry.dev/skerry/appliance/plain"
)

// nameBytesMax is more than any name of an object or a namespace has.
const nameBytesMax = 1 << 10

// permit returns an error if the user may not send a body for an object.
func (r responder) permit(verb Verb, k Key) error {
	if r.res.Permit == nil {
		return nil
	}
	return r.res.Permit(r.r.Context(), verb, k)
}

// permitReview returns a Forbidden error if the user may not read the namespace of an AdmissionReview. If that cannot
// be checked now, the webhook answers with a warning.
func (r responder) permitReview(body []byte) error {
	var review struct {
		Request struct {
			Namespace string `json:"namespace"`
		} `json:"request"`
	}
	if json.Unmarshal(body, &review) != nil || len(review.Request.Namespace) > nameBytesMax {
		review.Request.Namespace = ""
	}
	if err := r.permit(VerbGet, Key{Namespace: review.Request.Namespace}); apierrors.IsForbidden(err) {
		return err
	}
	return nil
}

// nameIn returns the name of the object in a body, or else its generateName, without decoding the object. It returns ""
// if it finds neither. Of YAML it reads only the first lines, because a parser of YAML cannot skip values.
func nameIn(body []byte, mediaType string) string {
	var o struct {
		Metadata struct {
			Name         string `json:"name"`
			GenerateName string `json:"generateName"`
		} `json:"metadata"`
	}
	switch mediaType { // a mistake leaves the name empty, and decode reports it later
	case contentJSON:
		_ = json.Unmarshal(body, &o)
	case contentYAML:
		if len(body) > smallBodyMax {
			body = body[:bytes.LastIndexByte(body[:smallBodyMax], '\n')+1]
		}
		if checkBody(body, contentYAML, smallBodyMax, nil) == nil {
			_ = yaml.Unmarshal(plain.JSONForYAML(body), &o)
		}
	case contentProtobuf:
		metadata := lastField(lastField(bytes.TrimPrefix(body, []byte(protobufMagic)), fieldRaw), fieldMetadata)
		o.Metadata.Name = string(lastField(metadata, fieldOwnName))
		o.Metadata.GenerateName = string(lastField(metadata, fieldGenerateName))
	}
	if name := cmp.Or(o.Metadata.Name, o.Metadata.GenerateName); len(name) <= nameBytesMax {
		return name
	}
	return ""
}

// lastField returns the value of a field in a protobuf message, or nil.
func lastField(message []byte, wanted protowire.Number) (last []byte) {
	_ = eachField(message, func(number protowire.Number, value []byte) error { // a damaged message has no more fields
		if number == wanted {
			last = value
		}
		return nil
	})
	return last
}
