package resource

import (
	"reflect"
	"strings"

	"github.com/google/jsonschema-go/jsonschema"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// FileSchema returns the JSON Schema for a document of an object file. It uses draft 7, which editors support best.
func FileSchema() *jsonschema.Schema {
	definitions := map[string]*jsonschema.Schema{"List": {
		Required:   []string{"items"},
		Properties: map[string]*jsonschema.Schema{"items": {Type: "array", Items: &jsonschema.Schema{Ref: "#"}}},
	}}
	for _, k := range kindsAndViews() {
		definitions[k.Name] = k.Schema()
	}
	names := sortedKeys(definitions)
	file := &jsonschema.Schema{
		Schema: "http://json-schema.org/draft-07/schema#", Title: "Skerry object", Definitions: definitions,
		Types:    []string{"object", "array", "null"},
		Items:    &jsonschema.Schema{Ref: "#"},
		Required: []string{"apiVersion", "kind"},
	}
	for _, name := range names { // with oneOf, a validator would report the errors for all other kinds, too
		file.AllOf = append(file.AllOf, &jsonschema.Schema{
			If: &jsonschema.Schema{
				Type: "object", Required: []string{"kind"}, Properties: map[string]*jsonschema.Schema{"kind": enumSchema(name)},
			},
			Then: &jsonschema.Schema{Ref: "#/definitions/" + name},
		})
	}
	names = append(names, "ImageContentPolicy", "ImageContentSourcePolicy", "OAuth") // skerry apply converts them
	file.Properties = map[string]*jsonschema.Schema{"apiVersion": {Type: "string"}, "kind": enumSchema(names...)}
	return file
}

// Schema returns the JSON Schema for objects of the kind, with the descriptions of [Explain]. It has no references.
// It checks each field alone, so [Decode] can still reject an object that the schema accepts.
func (k Kind) Schema() *jsonschema.Schema {
	s := k.structSchema(k.funcs.object, "")
	s.Description = docOf(k.funcs.object, "")
	s.Type, s.Types = "object", nil
	s.Required = append(s.Required, "apiVersion", "kind")
	s.Properties["apiVersion"] = enumSchema(k.APIVersion())
	s.Properties["kind"] = enumSchema(k.Name)
	s.Properties["status"] = &jsonschema.Schema{
		Types: []string{"object", "null"}, Description: "the state that the registry reports; skerry apply ignores it",
	}
	if k.rejects("metadata.name", "other") && !k.rejects("metadata.name", SingleName) {
		s.Properties["metadata"].Properties["name"] = enumSchema(SingleName)
	}
	return s
}

// valueSchema returns the schema for a value of type t. path has the form of [Field.Path].
func (k Kind) valueSchema(t reflect.Type, path string) *jsonschema.Schema {
	switch {
	case t.Kind() == reflect.Pointer:
		return k.valueSchema(t.Elem(), path)
	case t == reflect.TypeFor[metav1.Duration]():
		return durationSchema()
	case t == reflect.TypeFor[resource.Quantity]():
		return quantitySchema()
	case t == reflect.TypeFor[metav1.Time]():
		return &jsonschema.Schema{Types: []string{"string", "null"}, Format: "date-time"}
	case t == reflect.TypeFor[[]byte]():
		return &jsonschema.Schema{Type: "string"} // base64, or Hidden
	case t.Kind() == reflect.Slice:
		return k.listSchema(t, path)
	case hasUnmarshaler(t):
		return &jsonschema.Schema{Description: "any JSON"}
	case t.Kind() == reflect.Struct:
		return k.structSchema(t, path)
	case t.Kind() == reflect.Map:
		return k.mapSchema(t, path)
	case t.Kind() == reflect.String:
		return k.stringSchema(path)
	case t.Kind() == reflect.Bool:
		return &jsonschema.Schema{Type: "boolean"}
	default:
		return &jsonschema.Schema{Type: "integer", Minimum: k.minimum(path)}
	}
}

func (k Kind) structSchema(t reflect.Type, path string) *jsonschema.Schema {
	s := closedSchema()
	known := fieldsOf(t)
	for _, name := range sortedKeys(known) {
		at := strings.TrimPrefix(path+"."+name, ".")
		if at == "status" {
			continue
		}
		field := k.valueSchema(known[name], at)
		if !strings.HasPrefix(at, "metadata.") { // these texts describe the API server of Kubernetes
			field.Description = strings.TrimSpace(docOf(t, name) + "\n" + k.verdictOn(at))
		}
		s.Properties[name] = field
		if k.requires(at) {
			s.Required = append(s.Required, name)
		}
	}
	return s
}

func (k Kind) listSchema(t reflect.Type, path string) *jsonschema.Schema {
	s := &jsonschema.Schema{Types: []string{"array", "null"}, Items: k.valueSchema(t.Elem(), path+"[]")}
	if _, becomesList := respell("", path).([]any); becomesList || t == reflect.TypeFor[Patterns]() {
		s.Types = append(s.Types, "string")
		s.Pattern, s.Extra = s.Items.Pattern, s.Items.Extra
	}
	return s
}

func (k Kind) mapSchema(t reflect.Type, path string) *jsonschema.Schema {
	s := closedSchema()
	keys := k.choicesAt(path, map[string]any{}).values
	for _, key := range keys {
		s.Properties[key] = k.valueSchema(t.Elem(), path+"."+key)
	}
	if len(keys) == 0 {
		s.AdditionalProperties = k.valueSchema(t.Elem(), path+".*")
	}
	return s
}

func (k Kind) stringSchema(path string) *jsonschema.Schema {
	if s := textFormSchema(path); s != nil {
		return s
	}
	allowed := k.choicesAt(path, "?")
	if !allowed.anyCase {
		return enumSchema(allowed.values...)
	}
	otherCase := patternSchema(anyCase(strings.Join(allowed.values, "|")), "one of "+strings.Join(allowed.values, ", "))
	return &jsonschema.Schema{Type: "string", AnyOf: []*jsonschema.Schema{enumSchema(allowed.values...), otherCase}}
}

// closedSchema returns the schema for a mapping without unknown fields. YAML reads an empty section as null.
func closedSchema() *jsonschema.Schema {
	return &jsonschema.Schema{
		Types: []string{"object", "null"}, Properties: map[string]*jsonschema.Schema{},
		AdditionalProperties: &jsonschema.Schema{Not: &jsonschema.Schema{}},
	}
}

// enumSchema returns the schema for a string with one of the values. Without values, it accepts each string.
func enumSchema(values ...string) *jsonschema.Schema {
	s := &jsonschema.Schema{Type: "string"}
	for _, v := range values {
		s.Enum = append(s.Enum, v)
	}
	return s
}
