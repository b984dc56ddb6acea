package resource

import (
	"fmt"
	"slices"
	"strings"
	"sync"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"skerry.dev/skerry/appliance/api/problem"
)

// SingleName is the name of the only object of a [Kind.Single] kind.
const SingleName = "cluster"

// Namespaces of the objects that other objects refer to, as in OpenShift. The registry stores Secrets and ConfigMaps
// under them. Messages must not name them, because a Kubernetes cluster may have the objects elsewhere.
const (
	SecretNamespace    = "openshift-image-registry"
	ConfigMapNamespace = "openshift-config"
)

// A Kind is a kind of configuration object. Callers must get it from [Kinds], [KindOf] or [FindKind].
type Kind struct {
	Name, Group, Version, Plural string
	Short                        string // the name in messages and tables
	Alias                        string // another name that commands accept; may be ""
	Namespace                    string // the namespace of all objects of the kind; "" if there is no fixed one
	Many                         bool   // there can be several objects, although Namespace is ""
	Namespaced                   bool   // each object has its own namespace, and is called NAMESPACE/NAME
	Delegable                    bool   // an object is central, or has a namespace whose administrators own it

	// Topic is set if the status of an object is the list of its problems; see [Kind.WithProblems].
	Topic problem.Topic

	funcs *kindFuncs[metav1.Object]
}

// kinds returns the table of all kinds. The caller must not change it.
//
//nolint:gochecknoglobals // built once and never changed
var kinds = sync.OnceValue(func() []Kind {
	return []Kind{
		configKind(),
		prunerKind(),
		imageKind(),
		secretKind(),
		configMapKind(),
		digestMirrorKind(),
		tagMirrorKind(),
		upstreamKind(),
		zoneKind(),
		retentionKind(),
		quotaKind(),
		limitRangeKind(),
		webhookKind(),
		ldapKind(),
		siteKind(),
		rolloutKind(),
		updateGraphKind(),
		scannerKind(),
		blockKind(),
	}
})

// Kinds returns all kinds, in the order in which they are shown.
func Kinds() []Kind { return slices.Clone(kinds()) }

// kindsAndViews returns all kinds that a document can have. The caller must not change the result.
//
//nolint:gochecknoglobals // built once and never changed
var kindsAndViews = sync.OnceValue(func() []Kind { return slices.Concat(kinds(), views()) })

// KindOf returns the kind or the view with this Name, and reports whether it exists.
func KindOf(name string) (Kind, bool) {
	for _, k := range kindsAndViews() {
		if k.Name == name {
			return k, true
		}
	}
	return Kind{}, false
}

// FindKind returns the kind for a word in the forms that kubectl accepts: singular, plural or alias, optionally
// followed by the beginning of the group. The error lists all kinds.
func FindKind(word string) (Kind, error) {
	head, rest, _ := strings.Cut(strings.ToLower(word), ".")
	for _, k := range kindsAndViews() {
		named := head != "" && slices.Contains([]string{strings.ToLower(k.Name), k.Plural, k.Alias}, head)
		rest := strings.TrimPrefix(strings.TrimPrefix(rest, k.Version), ".")
		if named && (rest == "" || strings.HasPrefix(k.Group+".", rest+".")) {
			return k, nil
		}
	}
	return Kind{}, fmt.Errorf("there are no objects of kind %q; there are %s", word, strings.Join(shortNames(), ", "))
}

func shortNames() (names []string) {
	for _, k := range kindsAndViews() {
		names = append(names, k.Short)
	}
	return names
}

// APIVersion returns the value of apiVersion in objects of the kind.
func (k Kind) APIVersion() string { return strings.TrimPrefix(k.Group+"/"+k.Version, "/") }

// Single reports whether the kind always has exactly one object, which is called [SingleName].
func (k Kind) Single() bool { return k.Namespace == "" && !k.Many }

// Place returns the namespace and the name with which an object of the kind is stored.
func (k Kind) Place(name string) (namespace, rest string) {
	if namespace, rest, ok := strings.Cut(name, "/"); ok && k.hasOwnNamespace(namespace) {
		return namespace, rest
	}
	return k.Namespace, name
}

// FullName is the inverse of [Kind.Place]. It returns the name of an object as commands take it.
func (k Kind) FullName(namespace, name string) string {
	if k.hasOwnNamespace(namespace) {
		return namespace + "/" + name
	}
	return name
}

// hasOwnNamespace reports whether the namespace is a part of an object's identity.
func (k Kind) hasOwnNamespace(namespace string) bool {
	if k.Delegable {
		return namespace != ""
	}
	return k.Namespaced
}

// ObjectPath returns the path of an object in the API.
func (k Kind) ObjectPath(namespace, name string) string {
	if k.Namespaced {
		return "/api/" + k.Version + "/namespaces/" + namespace + "/" + k.Plural + "/" + name
	}
	if k.hasOwnNamespace(namespace) {
		return "/apis/" + k.APIVersion() + "/namespaces/" + namespace + "/" + k.Plural + "/" + name
	}
	return k.Path() + "/" + name
}

// Path returns the path of the list of the kind's objects in the API, as in Kubernetes.
func (k Kind) Path() string {
	if k.Namespaced {
		return "/api/" + k.Version + "/" + k.Plural
	}
	if k.Group == "" {
		return "/api/" + k.Version + "/namespaces/" + k.Namespace + "/" + k.Plural
	}
	return "/apis/" + k.Group + "/" + k.Version + "/" + k.Plural
}

// Default returns the object that applies until a user applies another one. It returns an error if the kind is not
// [Kind.Single]. The caller must set ephemeral if the data directory is in memory.
func (k Kind) Default(ephemeral bool) ([]byte, error) {
	if k.funcs.initial == nil {
		return nil, fmt.Errorf("there is no %s by default", k.Short)
	}
	return k.funcs.initial(ephemeral)
}
