package imagestream

import (
	"strings"

	"k8s.io/apimachinery/pkg/util/validation"

	"skerry.dev/skerry/appliance/lazy"
	"skerry.dev/skerry/kube"
	"skerry.dev/skerry/meta"
)

// component matches names of streams that the API server accepts. Unlike it, registries also allow two underscores or
// several dashes in a row.
var component = lazy.Regexp(`^[a-z0-9]+([._-][a-z0-9]+)*$`)

// CanBe reports whether a repository can be an image stream. Its name must be NAMESPACE/NAME, and the cluster must
// accept both parts (openshift-apiserver, ValidateImageStreamName).
func CanBe(repo meta.RepoName) bool {
	name := nameOf(repo)
	return component().MatchString(name.Name) && len(validation.IsDNS1123Label(name.Namespace)) == 0
}

// nameOf returns the namespace and the name of the stream for a repository.
func nameOf(repo meta.RepoName) kube.Name {
	namespace, name, _ := strings.Cut(string(repo), "/")
	return kube.Name{Namespace: namespace, Name: name}
}
