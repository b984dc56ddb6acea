package resource

import (
	"fmt"
	"strings"

	"github.com/opencontainers/go-digest"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"skerry.dev/skerry/appliance/api/problem"
	"skerry.dev/skerry/meta"
)

// UpdateGraphKind is the name of the kind UpdateGraph.
const UpdateGraphKind = "UpdateGraph"

// updateGraphListMax limits spec.repositories and spec.keys.
const updateGraphListMax = 16

// The kind has Many, although its only object is called [SingleName], because there is no object by default.
func updateGraphKind() Kind {
	return Kind{
		Name: UpdateGraphKind, Group: "skerry.dev", Version: "v1", Plural: "updategraphs", Short: "updategraph", Many: true,
		Topic: problem.Kubernetes,
		funcs: kindFuncsOf(kindFuncs[*UpdateGraphObject]{
			fields:   func() []Field { return fields(Honoured, "", "spec.", "repositories keys graphData") },
			validate: validateUpdateGraph,
		}),
	}
}

// An UpdateGraphObject turns on the update service for OpenShift, and names all that the service trusts.
type UpdateGraphObject struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`

	Spec UpdateGraphSpec `json:"spec,omitempty"`
}

// UpdateGraphSpec has the settings of the update service.
type UpdateGraphSpec struct {
	Repositories []string `json:"repositories,omitempty"`
	Keys         []string `json:"keys,omitempty"`
	GraphData    string   `json:"graphData,omitempty"`
}

// SwaggerDoc explains the object.
func (UpdateGraphObject) SwaggerDoc() map[string]string {
	return map[string]string{
		"": "UpdateGraph turns on the update service for OpenShift, at /api/upgrades_info/graph. " +
			"The service needs no credentials. There is at most one object, " +
			"and it is called " + SingleName + ". skerry bundle create writes it " +
			"into update-graph.yaml.",
		"spec": "which releases, keys and graph data the service trusts",
	}
}

// SwaggerDoc explains the fields.
func (UpdateGraphSpec) SwaggerDoc() map[string]string {
	return map[string]string{
		"repositories": "the repositories of this registry that have release images, such as " +
			"quay.io/openshift-release-dev/ocp-release. Releases in other repositories are never offered.",
		"keys": "public GPG keys in ASCII armor. A release is offered only if one of these keys has signed it. The " +
			"key inside a release does not count.",
		"graphData": "the image with the channels and the known risks, by digest: openshift/graph-data@sha256:HEX. The " +
			"pruner and retention policies keep it.",
	}
}

// Data returns the repository and the digest of GraphData. Both are empty if GraphData is not valid.
func (s UpdateGraphSpec) Data() (meta.RepoName, digest.Digest) {
	name, text, _ := strings.Cut(s.GraphData, "@")
	name, _, _ = strings.Cut(name, ":") // a tag beside a digest has no meaning
	if repo, err := meta.ParseRepoName(name); err == nil && digest.Digest(text).Validate() == nil {
		return repo, digest.Digest(text)
	}
	return "", ""
}

// ReadUpdateGraph returns the settings of a stored UpdateGraph.
func ReadUpdateGraph(doc []byte) (UpdateGraphSpec, error) {
	var o UpdateGraphObject
	if err := Unmarshal(doc, &o); err != nil {
		return UpdateGraphSpec{}, fmt.Errorf("read stored %s: %w", UpdateGraphKind, err)
	}
	return o.Spec, nil
}

func validateUpdateGraph(o *UpdateGraphObject, p *problems) {
	spec := o.Spec
	if o.Name != SingleName {
		p.add("metadata.name", "%q: there is one %s and it is called %q", o.Name, UpdateGraphKind, SingleName)
	}
	if n := len(spec.Repositories); n == 0 || n > updateGraphListMax {
		p.add("spec.repositories", "expected 1 to %d repositories, such as quay.io/openshift-release-dev/ocp-release",
			updateGraphListMax)
	}
	checkEach(p, "spec.repositories", spec.Repositories, func(name string) error {
		if _, err := meta.ParseRepoName(name); err != nil {
			return fmt.Errorf("%.300q: expected the name of a repository as skerry ls shows it, "+
				"without a tag or a pattern", name)
		}
		return nil
	})
	if n := len(spec.Keys); n == 0 || n > updateGraphListMax {
		p.add("spec.keys", "expected 1 to %d public GPG keys; skerry bundle create writes them into update-graph.yaml",
			updateGraphListMax)
	}
	for i, key := range spec.Keys {
		const begin = "-----BEGIN PGP PUBLIC KEY BLOCK-----"
		if !strings.Contains(key, begin) || strings.Contains(key, "PRIVATE KEY BLOCK-----") {
			p.add("spec.keys["+itoa(i)+"]", "expected only a public key, which starts with %s; gpg --export --armor prints it",
				begin)
		}
	}
	if repo, _ := spec.Data(); repo == "" {
		p.add("spec.graphData", "%.300q: expected REPOSITORY@sha256:HEX, because a pusher can move a tag; "+
			"copy it from update-graph.yaml", spec.GraphData)
	}
}
