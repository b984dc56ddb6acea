package console

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	yamlv3 "go.yaml.in/yaml/v3"

	"skerry.dev/skerry/kube/resource"
)

// A valueType says how the text of a field becomes a value in YAML.
type valueType int

const (
	textValue     valueType = iota
	listValue               // words with spaces or commas between them
	numberValue             // a whole number
	flagValue               // a checkbox
	labelsValue             // words of the form KEY=VALUE
	selectorValue           // a selector for labels, as kubectl takes it
)

// firstItem stands in a path for the first item of a list.
const firstItem = "[0]"

// itemIndex parses a step of a path such as [2]. It returns false for a key.
func itemIndex(step string) (index int, is bool) {
	index, err := strconv.Atoi(strings.Trim(step, "[]"))
	return index, err == nil
}

// An objectField is a field of a form that stands for one value in the YAML of an object.
type objectField struct {
	name, label, hint string
	path              string // the keys that lead to the value, with spaces between them
	is                valueType
	choices           []selectOption // if not nil, the field is a selection list, and "" is among the values
	column            bool           // whether the list of the objects shows the value
	joins             bool           // whether the list adds the value to the column before it
	item              int            // the number of the list item in [objectKind.withItems], from 1; otherwise 0
}

// messagePath returns the path of the field as messages of the control API write it.
func (f objectField) messagePath() string {
	return strings.ReplaceAll(strings.ReplaceAll(f.path, " [", "["), " ", ".")
}

// text returns the value of the field in an object, or "" if the object has none.
func (f objectField) text(object *yamlv3.Node) string {
	n := lookUp(object, strings.Fields(f.path))
	switch {
	case n == nil, n.Tag == "!!null", f.is == flagValue && n.Value == "false":
		return ""
	case f.is == labelsValue, f.is == selectorValue:
		return labelsOrSelector(n, f.is)
	case n.Kind == yamlv3.SequenceNode:
		var all []string
		for _, item := range n.Content {
			all = append(all, item.Value)
		}
		return strings.Join(all, " ")
	}
	return n.Value
}

// value returns the value for a text that is not empty. A text that is no number stays a text, so that the control API
// refuses it with its usual message.
func (f objectField) value(text string) (any, error) {
	switch n, err := strconv.Atoi(text); {
	case f.is == labelsValue:
		return parseLabels(text)
	case f.is == selectorValue:
		return parseSelector(text)
	case f.is == listValue:
		return words(text), nil
	case f.is == flagValue:
		return true, nil
	case f.is == numberValue && err == nil:
		return n, nil
	}
	return text, nil
}

// parseObject parses a document with one object. The result keeps comments, and values as they were written.
func parseObject(doc string) (*yamlv3.Node, error) {
	parts, err := resource.Objects([]byte(doc)) // enforces the limits for YAML
	if err != nil {
		return nil, err
	}
	var root yamlv3.Node
	if err := yamlv3.Unmarshal([]byte(doc), &root); err != nil {
		return nil, err
	}
	if len(parts) != 1 || len(root.Content) != 1 || root.Content[0].Kind != yamlv3.MappingNode {
		return nil, errors.New("the YAML must have exactly one object")
	}
	return root.Content[0], nil
}

// overlay returns doc with new texts for some fields, which texts has by the names of the fields. An empty text removes
// the value. All other values of doc stay as they are.
func overlay(doc string, fields []objectField, texts map[string]string) (string, error) {
	if len(texts) == 0 {
		return doc, nil
	}
	object, err := parseObject(doc)
	if err != nil {
		return "", err
	}
	var emptied [][]string
	for _, f := range fields {
		path := strings.Fields(f.path)
		switch text, changed := texts[f.name]; {
		case !changed:
		case text == "":
			drop(object, path)
			emptied = append(emptied, path)
		default:
			value, err := f.value(text)
			if err == nil {
				err = put(object, path, value)
			}
			if err != nil {
				return "", fmt.Errorf("%s: %w", f.messagePath(), err)
			}
		}
	}
	dropEmpty(object, emptied)
	var b bytes.Buffer
	out := yamlv3.NewEncoder(&b)
	out.SetIndent(2)
	err = errors.Join(out.Encode(object), out.Close())
	return b.String(), err
}

// indexOf returns the index in n.Content of the value for a step of a path, or -1.
func indexOf(n *yamlv3.Node, step string) int {
	if i, is := itemIndex(step); is && n.Kind == yamlv3.SequenceNode && i < len(n.Content) {
		return i
	}
	for i := 1; n.Kind == yamlv3.MappingNode && i < len(n.Content); i += 2 {
		if n.Content[i-1].Value == step {
			return i
		}
	}
	return -1
}

// lookUp returns the value at a path, or nil.
func lookUp(n *yamlv3.Node, path []string) *yamlv3.Node {
	for _, step := range path {
		i := indexOf(n, step)
		if i < 0 {
			return nil
		}
		n = n.Content[i]
	}
	return n
}

// put sets the value at a path, and creates the mappings and lists that lead to the value.
func put(n *yamlv3.Node, path []string, value any) error {
	for _, step := range path {
		kind := yamlv3.MappingNode
		added := []*yamlv3.Node{{Kind: yamlv3.ScalarNode, Value: step}, {}}
		index, isItem := itemIndex(step)
		if isItem {
			kind, added = yamlv3.SequenceNode, added[1:]
		}
		if n.IsZero() || n.Tag == "!!null" || n.Kind == kind && len(n.Content) == 0 {
			*n = yamlv3.Node{Kind: kind}
		}
		if n.Kind != kind || index > len(n.Content) {
			return errors.New("the YAML has a different structure there; change the value in the YAML")
		}
		if indexOf(n, step) < 0 {
			n.Content = append(n.Content, added...)
		}
		n = n.Content[indexOf(n, step)]
	}
	return n.Encode(value)
}

// drop removes the value at a path, if there is one.
func drop(object *yamlv3.Node, path []string) {
	last := len(path) - 1
	if parent := lookUp(object, path[:last]); parent != nil {
		if i := indexOf(parent, path[last]); i >= 0 {
			from := i
			if parent.Kind == yamlv3.MappingNode {
				from-- // the key
			}
			parent.Content = slices.Delete(parent.Content, from, i+1)
		}
	}
}

// dropEmpty removes the mappings and lists along the paths that have become empty.
func dropEmpty(object *yamlv3.Node, paths [][]string) {
	for _, path := range slices.Backward(paths) { // later items first, so that the indexes remain right
		for end := len(path) - 1; end > 0; end-- {
			if n := lookUp(object, path[:end]); n != nil && n.Kind != yamlv3.ScalarNode && n.Alias == nil &&
				len(n.Content) == 0 {
				drop(object, path[:end])
			}
		}
	}
}
