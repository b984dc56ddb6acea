package api

import (
	"encoding/json"
	"net/http"
	"sync"

	"github.com/google/jsonschema-go/jsonschema"

	"skerry.dev/skerry/kube/resource"
)

// These are names of schemas in the OpenAPI document.
const (
	objectSchemaPrefix = "object." // followed by a kind
	anyObjectSchema    = "ConfigurationObject"
)

// fileSchemaRoute returns the route of [resource.FileSchema]. The first request makes the schema.
func (h *handler) fileSchemaRoute() route {
	schema := sync.OnceValues(func() (json.RawMessage, error) { return json.Marshal(resource.FileSchema()) })
	return forViewers(h, "GET "+Prefix+"/schema", "Show the schema of objects",
		func(*http.Request, Viewer) (json.RawMessage, error) { return schema() })
}

// objectSchemas returns the schemas of all kinds and of their lists, by name.
func objectSchemas() map[string]*jsonschema.Schema {
	all := map[string]*jsonschema.Schema{}
	anyObject := &jsonschema.Schema{}
	byKind := map[string]string{}
	for _, k := range append(resource.Kinds(), resource.Views()...) {
		name := objectSchemaPrefix + k.Name
		all[name] = k.Schema()
		all[name+"List"] = &jsonschema.Schema{
			Type: "object", Required: []string{"apiVersion", "kind", "items"},
			Properties: map[string]*jsonschema.Schema{
				"apiVersion": {Type: "string"}, "kind": {Type: "string"}, "items": {Type: "array", Items: schemaRef(name)},
			},
		}
		anyObject.OneOf = append(anyObject.OneOf, schemaRef(name))
		byKind[k.Name] = schemaRef(name).Ref
	}
	anyObject.Extra = map[string]any{"discriminator": map[string]any{"propertyName": "kind", "mapping": byKind}}
	all[anyObjectSchema] = anyObject
	return all
}

// describeObjectFields gives a schema to the fields that carry objects as raw JSON.
func describeObjectFields(all map[string]*jsonschema.Schema) {
	all["Applied"].Properties["document"] = orNull(schemaRef(anyObjectSchema))
	all["Document"].Properties["object"] = schemaRef(anyObjectSchema)
	all["Document"].Required = []string{"object"}
	all["Export"].Properties["items"].Items = schemaRef(anyObjectSchema)
}
