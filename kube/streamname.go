package kube

import (
	"strings"

	"k8s.io/apimachinery/pkg/util/validation"

	"skerry.dev/skerry/appliance/lazy"
)

// component matches names of streams that the API server accepts. Unlike it, registries also allow two underscores or
// several dashes in a row.
var component = lazy.Regexp(`^[a-z0-9]+([._-][a-z0-9]+)*$`)

// IsStreamName reports whether a repository can be an image stream. Its name must be NAMESPACE/NAME, and the cluster
// must accept both parts (openshift-apiserver, ValidateImageStreamName).
func IsStreamName(repo string) bool {
	namespace, name, _ := strings.Cut(repo, "/")
	return component().MatchString(name) && IsNamespaceName(namespace)
}

// IsNamespaceName reports whether a namespace can have this name.
func IsNamespaceName(name string) bool { return len(validation.IsDNS1123Label(name)) == 0 }
