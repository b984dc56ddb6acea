package resource

import (
	"bytes"
	"errors"
	"strings"

	yamlv3 "go.yaml.in/yaml/v3"
	"sigs.k8s.io/yaml"

	"skerry.dev/skerry/appliance/lazy"
	"skerry.dev/skerry/appliance/plain"
)

// oldBool matches the words that are booleans in YAML 1.1, which Kubernetes reads, but not in YAML 1.2.
var oldBool = lazy.Regexp(`^(?i:y|n|yes|no|on|off)$`)

// YAML converts a JSON document to YAML. It escapes invisible characters, so that a terminal shows them and a parser
// reads them. A deeply nested document stays JSON, which is valid YAML, because indentation could make it a thousand
// times larger.
func YAML(doc []byte) ([]byte, error) {
	shown := plain.Visible(string(doc)) // JSON is YAML, and these escape sequences are YAML's
	if plain.TooDeep(doc) {
		return []byte(shown + "\n"), nil
	}
	text, err := yaml.JSONToYAML([]byte(shown))
	if err != nil || plain.Visible(string(text)) == string(text) && !errors.As(plain.CheckTyped(text), new(*plain.Typo)) {
		return text, err
	}
	var root yamlv3.Node
	if err := yamlv3.Unmarshal([]byte(shown), &root); err != nil {
		return nil, err
	}
	restyle(&root)
	var b bytes.Buffer
	out := yamlv3.NewEncoder(&b)
	out.SetIndent(2)
	if err := out.Encode(&root); err != nil {
		return nil, err
	}
	return []byte(plain.Visible(b.String())), out.Close()
}

// restyle removes the JSON style from all nodes, except the double quotes of scalars that need escape sequences, start
// with white space, or would be taken for a typo or a boolean.
func restyle(n *yamlv3.Node) {
	n.Style = 0
	stray := plain.Stray(n.Value) != nil && !strings.Contains(n.Value, "\n") || oldBool().MatchString(n.Value)
	startsBlank := strings.TrimLeft(n.Value, " \t\n") != n.Value
	if n.Kind == yamlv3.ScalarNode && (plain.Visible(n.Value) != n.Value || stray || startsBlank) {
		n.Style = yamlv3.DoubleQuotedStyle
	}
	for _, inner := range n.Content {
		restyle(inner)
	}
}
