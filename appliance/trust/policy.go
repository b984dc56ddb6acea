package trust

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/distribution/reference"
	"sigs.k8s.io/yaml"

	"skerry.dev/skerry/appliance/naming"
)

// A Policy determines who must have signed an image. It is immutable.
type Policy struct {
	otherwise rules            // the default
	scopes    map[string]rules // of transports.docker, by cleaned name
}

// rules are the requirements for the images in one scope. An image must meet all of them.
type rules struct {
	scope string // the scope as the policy names it
	all   []requirement
	err   error // why the rules cannot be parsed; then they refuse every image
}

// A File returns the text of a file that a policy names by its path.
type File func(path string) ([]byte, error)

// policyDocument is a policy.json. Each scope is parsed separately, so that a mistake in one does not affect the
// others.
type policyDocument struct {
	Default    json.RawMessage                       `json:"default"`
	Transports map[string]map[string]json.RawMessage `json:"transports"`
}

// Parse parses a policy.json. It ignores all transports except docker, because only that one is about registries.
//
// Parse returns a Policy even together with an error. Scopes that cannot be parsed refuse all their images.
func Parse(text []byte, file File) (*Policy, error) {
	var doc policyDocument
	if err := yaml.UnmarshalStrict(text, &doc); err != nil { // JSON is YAML, and this parser detects duplicate keys
		err = fmt.Errorf("read policy: %w", err)
		return &Policy{otherwise: rules{scope: "default", err: err}}, err
	}
	p := &Policy{otherwise: parseRules("default", doc.Default, file), scopes: map[string]rules{}}
	wrong := []error{p.otherwise.err}
	docker := doc.Transports["docker"]
	for _, name := range slices.Sorted(maps.Keys(docker)) {
		r := parseRules(fmt.Sprintf("transports.docker[%q]", name), docker[name], file)
		p.add(name, r)
		wrong = append(wrong, r.err, checkScope(name))
	}
	return p, errors.Join(wrong...)
}

// add adds the rules of a scope. If two scopes are spellings of one name, an image must meet the rules of both.
func (p *Policy) add(scope string, r rules) {
	scope = naming.Scope(scope)
	if other, is := p.scopes[scope]; is {
		r = rules{other.scope + " and " + r.scope, append(other.all, r.all...), errors.Join(other.err, r.err)}
	}
	p.scopes[scope] = r
}

// checkScope returns an error if no image can be in the scope.
func checkScope(name string) error {
	at := fmt.Sprintf("transports.docker[%q]: ", name)
	name = naming.Scope(name)
	host, _, repository := strings.Cut(name, "/")
	if !repository {
		if name == "" || naming.IsHost(host) {
			return nil
		}
		return fmt.Errorf("%suse the host of a registry, such as quay.io, or a full repository, such as docker.io/library/%s",
			at, name)
	}
	full, err := reference.ParseNormalizedNamed(name)
	if err != nil {
		return fmt.Errorf("%s%w", at, err)
	}
	if full.String() != name {
		return errors.New(at + "use the full name, " + full.String())
	}
	return nil
}

// parseRules parses the requirements of a scope.
func parseRules(scope string, text json.RawMessage, file File) rules {
	r := rules{scope: scope}
	var docs []requirementDocument
	if err := strictly(text, &docs); err != nil {
		r.err = fmt.Errorf("%s: %w", scope, err)
		return r
	}
	if len(docs) == 0 {
		r.err = fmt.Errorf("%s: want at least one requirement, such as [{\"type\": \"insecureAcceptAnything\"}]", scope)
		return r
	}
	var wrong []error
	for n, doc := range docs {
		one, err := doc.parse(file)
		if err != nil {
			wrong = append(wrong, fmt.Errorf("%s[%d].%w", scope, n, err))
		}
		r.all = append(r.all, one)
	}
	r.err = errors.Join(wrong...)
	return r
}

// strictly parses JSON, and refuses unknown fields. An empty text leaves into as it is.
func strictly(text []byte, into any) error {
	if len(text) == 0 {
		return nil
	}
	d := json.NewDecoder(bytes.NewReader(text))
	d.DisallowUnknownFields()
	return d.Decode(into)
}
