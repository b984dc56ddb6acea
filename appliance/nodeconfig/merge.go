package nodeconfig

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"path"
	"slices"

	"go.yaml.in/yaml/v3"

	"skerry.dev/skerry/appliance/plain"
)

// A shared file is a JSON or YAML file that other programs write too. The functions below treat it as a tree of
// mappings, lists and values. theirs is the tree on the machine. ours holds only the settings that a plan adds.

// merge returns have with the content of f added. If both have a key, the value of f wins. In lists, the items of f
// come first.
func (f File) merge(have []byte) ([]byte, error) {
	return f.change(have, func(theirs, ours *yaml.Node) {
		add(theirs, ours)
	})
}

// without returns have with the content of f removed, including the mappings and lists that become empty. It returns
// nil if nothing remains.
func (f File) without(have []byte) ([]byte, error) {
	left := true
	text, err := f.change(have, func(theirs, ours *yaml.Node) {
		left = !remove(theirs, ours)
	})
	if !left {
		return nil, err
	}
	return text, err
}

// change parses have and f.Content, lets do change the first tree, and encodes that tree in the format of the file. It
// parses JSON as YAML, because YAML nodes keep the order of the keys.
func (f File) change(have []byte, do func(theirs, ours *yaml.Node)) ([]byte, error) {
	isJSON := path.Ext(f.Path) == ".json"
	if isJSON && len(bytes.TrimSpace(have)) == 0 {
		have = []byte("{}")
	}
	if isJSON && !json.Valid(have) {
		return nil, fmt.Errorf("%s is not JSON: mend it first", f.Path)
	}
	theirs, err := parse(have)
	if err != nil {
		return nil, fmt.Errorf("%s: %w: mend it first", f.Path, err)
	}
	ours, err := parse(f.Content)
	if err != nil {
		return nil, err
	}
	do(theirs.Content[0], ours.Content[0])
	text := encode(theirs)
	if !isJSON {
		return text, nil
	}
	var b bytes.Buffer
	if err := json.Indent(&b, text, "", "  "); err != nil {
		return nil, fmt.Errorf("%s: write JSON: %w", f.Path, err)
	}
	return b.Bytes(), nil
}

// parse returns a document whose root is a mapping.
func parse(text []byte) (*yaml.Node, error) {
	doc := new(yaml.Node)
	if err := decode(text, doc); err != nil {
		return nil, err
	}
	if len(doc.Content) == 0 { // the text is empty or has only comments
		doc.Kind = yaml.DocumentNode
		doc.Content = []*yaml.Node{{Kind: yaml.MappingNode, Tag: "!!map"}}
	}
	if doc.Content[0].Kind != yaml.MappingNode {
		return nil, errors.New("it has no keys at its top")
	}
	return doc, nil
}

// decode parses YAML or JSON, after it has checked the limits of [plain.CheckYAML].
func decode(text []byte, into any) error {
	if err := plain.CheckYAML(text); err != nil {
		return err
	}
	return yaml.Unmarshal(text, into)
}

// add merges ours into theirs. It leaves a mirror with rewrites unchanged.
func add(theirs, ours *yaml.Node) {
	if theirs.Kind != ours.Kind {
		*theirs = *ours
		return
	}
	switch ours.Kind {
	case yaml.MappingNode:
		if rewrites(theirs) {
			return
		}
		for i := 0; i < len(ours.Content); i += 2 {
			if at := find(theirs, ours.Content[i].Value); at >= 0 {
				add(theirs.Content[at+1], ours.Content[i+1])
			} else {
				theirs.Content = append(theirs.Content, ours.Content[i], ours.Content[i+1])
			}
		}
	case yaml.SequenceNode:
		theirs.Content = slices.Concat(ours.Content, minus(theirs.Content, ours.Content))
	default:
		*theirs = *ours
	}
}

// rewrites reports whether a mirror in K3s' registries.yaml rewrites the names of images. K3s applies a rewrite to all
// endpoints of the mirror, so it would ask this registry for names that do not exist here.
func rewrites(mirror *yaml.Node) bool {
	at := find(mirror, "rewrite")
	return at >= 0 && len(mirror.Content[at+1].Content) > 0
}

// remove removes ours from theirs, and reports whether nothing of theirs remains. It keeps a value that was changed
// after the installation.
func remove(theirs, ours *yaml.Node) (empty bool) {
	if theirs.Kind != ours.Kind {
		return false
	}
	switch ours.Kind {
	case yaml.MappingNode:
		for i := 0; i < len(ours.Content); i += 2 {
			at := find(theirs, ours.Content[i].Value)
			if at >= 0 && remove(theirs.Content[at+1], ours.Content[i+1]) {
				theirs.Content = slices.Delete(theirs.Content, at, at+2)
			}
		}
	case yaml.SequenceNode:
		theirs.Content = minus(theirs.Content, ours.Content)
	default:
		return theirs.Value == ours.Value
	}
	return len(theirs.Content) == 0
}

// find returns the index of a key in mapping.Content, or -1. The value follows the key.
func find(mapping *yaml.Node, key string) int {
	for i := 0; i < len(mapping.Content); i += 2 {
		if mapping.Content[i].Value == key {
			return i
		}
	}
	return -1
}

// minus returns the nodes of list whose values are not in other.
func minus(list, other []*yaml.Node) []*yaml.Node {
	return slices.DeleteFunc(slices.Clone(list), func(n *yaml.Node) bool {
		return slices.ContainsFunc(other, func(o *yaml.Node) bool { return o.Value == n.Value })
	})
}
