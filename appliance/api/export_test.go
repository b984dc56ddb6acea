package api

import "reflect"

// ResponseTypes returns all struct types in responses, by the names of their schemas.
func ResponseTypes() map[string]reflect.Type {
	s := newSchemaSet()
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
