package resource

import (
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation"
	"sigs.k8s.io/yaml"

	"skerry.dev/skerry/appliance/plain"
)

// Hidden replaces a secret value in a document that is shown. If a user applies a document with Hidden, the stored
// value stays.
const Hidden = "(hidden)"

// ownPrefix is the prefix of the annotations that the registry computes. An apply does not store them.
const ownPrefix = "skerry.dev/"

// defaultNote is the annotation that marks a default object. The first apply by a user removes it.
const defaultNote = ownPrefix + "default"

// An Object has the fields that identify a configuration object.
type Object struct {
	APIVersion string `json:"apiVersion"`
	Kind       string `json:"kind"`
	Metadata   struct {
		Name      string `json:"name"`
		Namespace string `json:"namespace,omitempty"`
	} `json:"metadata"`
}

// Identify returns the kind and the name of a YAML or JSON document, and does not validate the other fields. It returns
// [plain.ErrLimit] if doc exceeds the limits for YAML.
func Identify(doc []byte) (Object, error) {
	var o Object
	err := plain.CheckYAML(doc)
	if err == nil {
		err = yaml.Unmarshal(plain.JSONForYAML(doc), &o)
	}
	if wrong := new(json.UnmarshalTypeError); errors.As(err, &wrong) && wrong.Field == "" {
		err = nil // doc is a list or a single value
	}
	if err != nil {
		return o, fmt.Errorf("read object: %w", err)
	}
	if o.Kind == "" || o.APIVersion == "" {
		return o, errNoObject
	}
	return o, nil
}

// storedKind returns the kind of an object that is stored here or in a Kubernetes cluster. No limit applies, because
// such an object must open.
func storedKind(doc []byte) (Kind, error) {
	var o Object
	if err := json.Unmarshal(doc, &o); err != nil {
		return Kind{}, fmt.Errorf("read object: %w", err)
	}
	return o.kind()
}

// kind returns the kind of o. It returns an error if the kind is unknown or has another apiVersion.
func (o Object) kind() (Kind, error) {
	k, ok := KindOf(o.Kind)
	switch {
	case plain.Stray(o.Kind) != nil:
		return k, fmt.Errorf("kind: %w", plain.Stray(o.Kind))
	case plain.Stray(o.APIVersion) != nil:
		return k, fmt.Errorf("apiVersion: %w", plain.Stray(o.APIVersion))
	case isOldMirrors(o.APIVersion, o.Kind):
		return k, fmt.Errorf("kind %s of %s is now an %s of config.openshift.io/v1: skerry apply converts it",
			o.Kind, o.APIVersion, DigestMirrorKind)
	case o.Kind == "OAuth", o.Kind == otherLoginKind:
		return k, fmt.Errorf("kind OAuth is not supported, but skerry apply converts each of its LDAP providers to an %s",
			LDAPKind)
	case !ok && similarKind(o.Kind) != "":
		return k, fmt.Errorf("kind %s of %s is not supported: did you mean %s?", o.Kind, o.APIVersion, similarKind(o.Kind))
	case !ok:
		return k, fmt.Errorf("kind %s of %s is not supported; the kinds are %s",
			o.Kind, o.APIVersion, strings.Join(shortNames(), ", "))
	case o.APIVersion != k.APIVersion():
		return k, fmt.Errorf("kind %s of %s: expected %s of %s", o.Kind, o.APIVersion, k.Name, k.APIVersion())
	}
	return k, nil
}

// similarKind returns the kind that name is most likely a typo of, or "".
func similarKind(name string) string {
	var names []string
	for _, k := range kindsAndViews() {
		names = append(names, k.Name)
	}
	return similarName(name, names)
}

// A Document is an object that [Decode] has read and validated.
type Document struct {
	Kind Kind
	Name string // see [Kind.FullName]
	// Version is the resourceVersion that the stored object must have. If "", any version is accepted.
	Version string
	// Default marks the object as a default that the registry stores by itself.
	Default bool
	// Origin marks the object as a copy.
	Origin Origin

	object metav1.Object
	text   []byte // as the user has written it
}

// Namespace returns metadata.namespace.
func (d Document) Namespace() string { return d.object.GetNamespace() }

// Decode reads and validates an object in YAML or JSON, and ignores its status. The error lists all problems, each with
// the path of its field. For an unknown field it suggests the most similar known field.
func Decode(doc []byte) (Document, error) {
	doc = plain.JSONForYAML(plain.Text(doc))
	parts, err := objects(doc, documentReader{bytesMax: math.MaxInt, check: (*plain.Tally).Typed})
	if errors.Is(err, plain.ErrLimit) || errors.As(err, new(*plain.Typo)) {
		return Document{}, err
	} else if len(parts) > 1 {
		return Document{}, fmt.Errorf("there are %d objects in one document: apply each separately", len(parts))
	}
	o, err := Identify(doc)
	if err != nil {
		return Document{}, err
	}
	return o.decode(doc, decode)
}

// DecodeJSON is [Decode] for a result of [Part.JSON]. It is much faster, because it parses no YAML.
func DecodeJSON(doc []byte) (Document, error) {
	if len(doc) > objectBytesMax {
		return Document{}, plain.Limitf("the object has %d bytes, and the limit is %s", len(doc), plain.Bytes(objectBytesMax))
	}
	if err := plain.CheckJSON(doc); err != nil {
		return Document{}, err
	}
	var o Object
	_ = json.Unmarshal(doc, &o) // decodeJSON reports values of a wrong type with their paths
	if o.Kind == "" || o.APIVersion == "" {
		return Document{}, errNoObject
	}
	return o.decode(doc, decodeJSON)
}

var errNoObject = errors.New("not a configuration object: apiVersion and kind must be given")

// decode reads and validates the document that o identifies.
func (o Object) decode(doc []byte, read func(doc []byte, v any, p *problems) error) (Document, error) {
	k, err := o.kind()
	if err != nil {
		return Document{}, err
	}
	d := Document{Kind: k, object: k.empty(), text: doc}
	var p problems
	if err := read(doc, d.object, &p); err != nil {
		return d, err
	}
	d.Name, d.Version = d.object.GetName(), d.object.GetResourceVersion()
	d.validate(&p)
	if k.Name == ScannerKind {
		rejectEmptyIDs(doc, &p)
	}
	d.Name = k.FullName(d.Namespace(), d.Name)
	return d, p.err()
}

// validate completes the object, and reports its errors. d.Name must not have the namespace yet.
func (d Document) validate(p *problems) {
	d.identity(p)
	if d.Kind.funcs.complete != nil {
		d.Kind.funcs.complete(d.object)
	}
	d.Kind.funcs.validate(d.object, p)
}

// identity validates the name and the namespace.
func (d Document) identity(p *problems) {
	k, namespace := d.Kind, d.object.GetNamespace()
	switch {
	case k.IsView():
		d.viewIdentity(p)
		return
	case k.Single() && d.Name != SingleName:
		p.add("metadata.name", "%q: there is one %s and it is called %q", d.Name, k.Name, SingleName)
	case !k.Single() && len(validation.IsDNS1123Subdomain(d.Name)) > 0:
		p.add("metadata.name", "%q: expected lower case letters, digits, - and .", d.Name)
	}
	if k.hasOwnNamespace(namespace) {
		validateNamespace("metadata.namespace", namespace, p)
		return
	}
	if namespace != "" && namespace != k.Namespace && !isBindSecret(d.object) {
		if k.Namespace == "" {
			p.add("metadata.namespace", "%q: %s is in no namespace", namespace, k.Name)
			return
		}
		p.add("metadata.namespace", "%q: remove this field to store the %s in the registry", namespace, k.Name)
	}
}

func encode(v any) ([]byte, error) {
	doc, err := json.Marshal(v)
	if err != nil {
		return nil, fmt.Errorf("write object: %w", err)
	}
	return doc, nil
}
