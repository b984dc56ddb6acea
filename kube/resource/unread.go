package resource

import (
	"encoding/json"
	"fmt"
	"slices"

	yamlv3 "go.yaml.in/yaml/v3"
	"sigs.k8s.io/yaml"
)

// toJSON converts a document. A strict reader rejects a repeated key, because the parser would drop its first value,
// and a sync would then prune the objects in that value.
func (r documentReader) toJSON(text []byte) ([]byte, error) {
	if r.strict {
		if js, err := yaml.YAMLToJSONStrict(text); err == nil {
			return js, nil
		}
		var root yamlv3.Node // the strict parser also rejects a key that overrides a merged one, which is valid
		if err := yamlv3.Unmarshal(text, &root); err != nil {
			return nil, err
		}
		if err := checkKeys(&root); err != nil {
			return nil, err
		}
	}
	return yaml.YAMLToJSON(text)
}

func checkKeys(n *yamlv3.Node) error {
	seen := map[string]bool{}
	for i, inner := range n.Content {
		if n.Kind == yamlv3.MappingNode && i%2 == 0 && inner.Tag != "!!merge" {
			if len(inner.Content) > 0 { // the parser's error would repeat the text, which may be a secret
				return fmt.Errorf("line %d of the document seems to have a template; render the file first, or put the "+
					"value in straight quotes", inner.Line)
			}
			if seen[inner.Value] {
				key, _ := withoutValue(inner.Value)
				return fmt.Errorf("the key %.100q is repeated in line %d of the document; remove one, or put a line with --- "+
					"between two documents", key, inner.Line)
			}
			seen[inner.Value] = true
		}
		if err := checkKeys(inner); err != nil {
			return err
		}
	}
	return nil
}

// checkList returns an error if a list may have objects outside of its items.
func checkList(o Part, js []byte) error {
	var fields map[string]json.RawMessage
	if err := json.Unmarshal(js, &fields); err != nil {
		return fmt.Errorf("%s: read list: %w", o.Place, err)
	}
	for _, name := range sortedKeys(fields) {
		if !slices.Contains([]string{"apiVersion", "kind", "metadata", "items"}, name) {
			shown, _ := withoutValue(name)
			return fmt.Errorf("%s: %.100s: unknown field of a list; put all objects under items", o.Place, shown)
		}
	}
	if fields["items"] == nil {
		return fmt.Errorf("%s: items: is required in a list; check the indentation", o.Place)
	}
	return nil
}
