package resource

import (
	"encoding/json"
	"fmt"
	"strings"

	"skerry.dev/skerry/appliance/oci/naming"
	"skerry.dev/skerry/meta"
)

// Mistakes returns an error if a rule of the object can match nothing. Users must not apply such an object. [Decode]
// accepts it for the kinds of OpenShift, because the other rules of a Kubernetes cluster's object must come into force.
func (d Document) Mistakes() error {
	var p problems
	if mistakes := d.Kind.funcs.mistakes; mistakes != nil {
		mistakes(d.object, &p)
	}
	return p.err()
}

// checkEach reports the errors of check for the entries of a list.
func checkEach[S ~string](p *problems, path string, list []S, check func(string) error) {
	for i, entry := range list {
		if err := check(string(entry)); err != nil {
			p.add(path+"["+itoa(i)+"]", "%v", err)
		}
	}
}

// checkPlace returns an error if clients would not read place as a registry at the beginning of an image name.
func checkPlace(place string) error {
	if !strings.Contains(place, "/") && !naming.IsHost(place) {
		return fmt.Errorf("%q would be taken for a namespace of Docker Hub: add the port, such as %[1]s:443", place)
	}
	return naming.CheckScope(place)
}

// WithMistakes returns a stored document with an annotation that names its rules that can match nothing. It also names
// the patterns that may be meant as a namespace, if exists reports that there is no repository of that name.
func WithMistakes(k Kind, doc []byte, exists func(meta.RepoName) bool) ([]byte, error) {
	if k.funcs.mistakes == nil {
		return doc, nil
	}
	o := k.empty()
	if err := json.Unmarshal(doc, o); err != nil {
		return nil, fmt.Errorf("read stored %s: %w", k.Name, err)
	}
	var p problems
	k.funcs.mistakes(o, &p)
	if k.funcs.warn != nil {
		k.funcs.warn(o, &p, exists)
	}
	if p.err() == nil {
		return doc, nil
	}
	annotations := o.GetAnnotations()
	if annotations == nil {
		annotations = map[string]string{}
	}
	annotations[notApplicableNote] = p.err().Error()
	o.SetAnnotations(annotations)
	return encode(o)
}

// noNamespace returns a check that fails for a pattern such as team, unless that repository exists. Role bindings take
// such a pattern for a namespace, so it is an easy mistake for team/*.
func noNamespace(exists func(meta.RepoName) bool) func(pattern string) error {
	return func(pattern string) error {
		if name, err := meta.ParseRepoName(pattern); err != nil || strings.Contains(pattern, "/") || exists(name) {
			return nil //nolint:nilerr // the pattern is no name, for example because it has a *
		}
		return fmt.Errorf("no repository matches %s yet; for the repositories of a namespace, name '%[1]s/*'", pattern)
	}
}
