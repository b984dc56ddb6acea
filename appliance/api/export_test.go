package api

import "reflect"

// ResponseTypes returns all struct types in responses, by the names of their schemas.
func ResponseTypes() map[string]reflect.Type { return structTypes(newSchemaSet()) }

// SchemaTypes returns all struct types in requests and responses, by the names of their schemas.
func SchemaTypes() map[string]reflect.Type {
	s := newSchemaSet()
	for _, r := range new(handler).routes() {
		r.requestBody(s)
	}
	return structTypes(s)
}

// JSONFields yields the encoded fields of a struct with their JSON names.
var JSONFields = jsonFields

// structTypes adds the types in responses to s, and returns all its struct types.
func structTypes(s *schemaSet) map[string]reflect.Type {
	s.responseSchema(reflect.TypeFor[Failure]())
	for _, r := range new(handler).routes() {
		r.success(s)
	}
	all := map[string]reflect.Type{}
	for t, schema := range s.types {
		if schema.Ref != "" {
			all[schemaName(t)] = t
		}
	}
	return all
}
