package api

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"maps"
	"path"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/google/jsonschema-go/jsonschema"
)

// schemaSet collects the JSON schemas of Go types. Each named struct type gets one schema, and other schemas refer to
// it.
type schemaSet struct {
	types     map[reflect.Type]*jsonschema.Schema // the schema or, for a struct, the reference to its schema
	inRequest map[reflect.Type]bool               // structs in requests, which need only their required fields
	required  map[reflect.Type][]string
	errs      []error
}

func newSchemaSet() *schemaSet {
	return &schemaSet{
		types: map[reflect.Type]*jsonschema.Schema{
			reflect.TypeFor[time.Time]():       {Type: "string", Format: "date-time"},
			reflect.TypeFor[json.RawMessage](): {Description: "any JSON"},
			reflect.TypeFor[[]byte]():          {Type: "string", ContentEncoding: "base64"},
		},
		inRequest: map[reflect.Type]bool{},
		required:  map[reflect.Type][]string{},
	}
}

// responseSchema returns the schema of a type in an answer.
func (s *schemaSet) responseSchema(t reflect.Type) *jsonschema.Schema {
	s.visit(t, func(t reflect.Type) bool {
		_, known := s.types[t]
		if !known {
			s.types[t] = schemaRef(schemaName(t))
		}
		return !known
	})
	return s.infer(t, s.types)
}

// requestSchema returns the schema of a type in a request. All routes with that type must require the same fields.
func (s *schemaSet) requestSchema(t reflect.Type, required []string) *jsonschema.Schema {
	s.required[t] = required
	schema := s.responseSchema(t)
	s.visit(t, func(t reflect.Type) bool {
		known := s.inRequest[t]
		s.inRequest[t] = true
		return !known
	})
	return schema
}

// visit calls f for each struct type in t, and continues with its fields if f returns true.
func (s *schemaSet) visit(t reflect.Type, f func(reflect.Type) bool) {
	if known := s.types[t]; known != nil && known.Ref == "" {
		return
	}
	switch t.Kind() {
	case reflect.Pointer, reflect.Slice, reflect.Array, reflect.Map:
		s.visit(t.Elem(), f)
	case reflect.Struct:
		if t.Name() != "" && !f(t) {
			return
		}
		for _, field := range jsonFields(t) {
			s.visit(field.Type, f)
		}
	default:
	}
}

// components returns the schemas of all struct types and of all kinds of objects by name.
func (s *schemaSet) components() (map[string]*jsonschema.Schema, error) {
	all := objectSchemas()
	for t, ref := range s.types {
		if ref.Ref == "" {
			continue
		}
		others := maps.Clone(s.types)
		delete(others, t)
		for _, field := range reflect.VisibleFields(t) {
			if field.Anonymous { // the fields of an embedded struct belong to the schema of t
				delete(others, field.Type)
			}
		}
		schema := s.infer(t, others)
		allowNil(schema, t)
		if s.inRequest[t] {
			schema.Required = s.required[t]
		}
		if all[schemaName(t)] != nil {
			s.errs = append(s.errs, fmt.Errorf("two types have the schema %s", schemaName(t)))
		}
		all[schemaName(t)] = schema
	}
	return all, errors.Join(s.errs...)
}

// infer returns the schema of t. It allows fields that a later release adds.
func (s *schemaSet) infer(t reflect.Type, known map[reflect.Type]*jsonschema.Schema) *jsonschema.Schema {
	schema, err := jsonschema.ForType(t, &jsonschema.ForOptions{TypeSchemas: known})
	if err != nil {
		s.errs = append(s.errs, err)
		return &jsonschema.Schema{}
	}
	loosen(schema)
	return schema
}

// loosen removes two constraints that ForType adds wrongly. A struct may get more fields in a later release, and a
// pointer to a struct need not be null.
func loosen(s *jsonschema.Schema) {
	if s == nil {
		return
	}
	if s.Ref != "" {
		s.Types = nil
	}
	if s.AdditionalProperties != nil && s.AdditionalProperties.Not != nil {
		s.AdditionalProperties = nil
	}
	loosen(s.Items)
	loosen(s.AdditionalProperties)
	for _, p := range s.Properties {
		loosen(p)
	}
}

// allowNil adds to the schema of a struct what encoding/json writes for nil values. A field that is always written can
// be null, and the fields of an embedded pointer can be absent.
func allowNil(s *jsonschema.Schema, t reflect.Type) {
	for name, field := range jsonFields(t) {
		if !slices.Contains(s.Required, name) {
			continue
		}
		kind, property := field.Type.Kind(), s.Properties[name]
		switch {
		case kind == reflect.Pointer && property.Ref != "":
			s.Properties[name] = orNull(property)
		case (kind == reflect.Map || kind == reflect.Slice) && property.Type != "":
			property.Type, property.Types = "", []string{"null", property.Type}
		}
		if outer := t.Field(field.Index[0]); len(field.Index) > 1 && outer.Type.Kind() == reflect.Pointer {
			s.Required = slices.DeleteFunc(s.Required, func(required string) bool { return required == name })
		}
	}
}

func orNull(s *jsonschema.Schema) *jsonschema.Schema {
	return &jsonschema.Schema{AnyOf: []*jsonschema.Schema{s, {Type: "null"}}}
}

// jsonFields yields the encoded fields of a struct with their JSON names, including embedded fields.
func jsonFields(t reflect.Type) iter.Seq2[string, reflect.StructField] {
	return func(yield func(string, reflect.StructField) bool) {
		for _, field := range reflect.VisibleFields(t) {
			name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
			if !field.IsExported() || field.Anonymous || name == "-" {
				continue
			}
			if !yield(cmp.Or(name, field.Name), field) {
				return
			}
		}
	}
}

func schemaRef(name string) *jsonschema.Schema {
	return &jsonschema.Schema{Ref: "#/components/schemas/" + name}
}

// schemaName returns the name of a struct type. Types of other packages have the package in their names.
func schemaName(t reflect.Type) string {
	if t.PkgPath() == reflect.TypeFor[Status]().PkgPath() {
		return t.Name()
	}
	return path.Base(t.PkgPath()) + "." + t.Name()
}
