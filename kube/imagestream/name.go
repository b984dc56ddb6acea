package imagestream

import (
	"strings"

	"skerry.dev/skerry/kube"
	"skerry.dev/skerry/meta"
)

// CanBe reports whether a repository can be an image stream; see [kube.IsStreamName].
func CanBe(repo meta.RepoName) bool { return kube.IsStreamName(string(repo)) }

// nameOf returns the namespace and the name of the stream for a repository.
func nameOf(repo meta.RepoName) kube.Name {
	namespace, name, _ := strings.Cut(string(repo), "/")
	return kube.Name{Namespace: namespace, Name: name}
}
