package resource

import (
	"encoding/json"
	"slices"
	"strings"
)

// A schema takes the constraints of a field from the validation of an object that has only this field. So each rule
// has one place. testdata/schema.golden shows the results.

// choices are the allowed values of a string, or the allowed keys of a map.
type choices struct {
	values  []string
	anyCase bool
}

// offer records the choices for a path, if a schema asks for them.
func (p *problems) offer(path string, c choices) {
	if p.offered != nil {
		p.offered[path] = c
	}
}

// choicesAt returns the choices that the validation compares a value with. They are empty if there is no fixed list.
func (k Kind) choicesAt(path string, value any) choices {
	return k.probe(path, value).offered[firstItemPath(path)]
}

// minimum returns the lowest value of an integer field if that is 0 or 1. Otherwise it returns nil.
func (k Kind) minimum(path string) *float64 {
	switch {
	case !k.rejects(path, -1):
		return nil
	case !k.rejects(path, 0):
		return new(0.0)
	case !k.rejects(path, 1):
		return new(1.0)
	}
	return nil
}

// requires reports whether a field must be set if its parent is set.
func (k Kind) requires(path string) bool { return k.rejects(path, nil) }

// rejects reports whether a value causes an error about its field, or about a field within it.
func (k Kind) rejects(path string, value any) bool {
	at := firstItemPath(path)
	return slices.ContainsFunc(k.probe(path, value).found, func(err error) bool {
		return strings.HasPrefix(err.Error(), at+":") || strings.HasPrefix(err.Error(), at+".")
	})
}

// probe validates an object that has only a name and one value. Each list on the path has one item. If value is nil,
// the object has only the parent of the field.
func (k Kind) probe(path string, value any) problems {
	for _, step := range slices.Backward(strings.Split(path, ".")) {
		name, isList := strings.CutSuffix(step, "[]")
		if isList {
			value = []any{value}
		}
		parent := map[string]any{}
		if value != nil {
			parent[name] = value
		}
		value = parent
	}
	d := Document{Kind: k, object: k.empty()}
	doc, err := json.Marshal(value)
	if err == nil {
		err = json.Unmarshal(doc, d.object)
	}
	if err != nil {
		panic("a probe must have the type of its field: " + err.Error())
	}
	if !strings.HasPrefix(path, "metadata") {
		d.object.SetName("registry.example") // with the name of a host, an Upstream needs no spec
	}
	d.Name = d.object.GetName()
	p := problems{offered: map[string]choices{}}
	d.validate(&p)
	return p
}

// firstItemPath converts the path of a [Field] to the path in the errors of a probe.
func firstItemPath(path string) string { return strings.ReplaceAll(path, "[]", "[0]") }
