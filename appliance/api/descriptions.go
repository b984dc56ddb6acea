package api

import (
	_ "embed"
	"encoding/json"
	"fmt"

	"github.com/google/jsonschema-go/jsonschema"
)

// descriptionsJSON has the Go comments of the API's types, by schema and field. The field "" is the schema itself.
// TestDescriptionsAreTheGoComments writes the file.
//
//go:embed descriptions.json
var descriptionsJSON []byte

// addDescriptions adds the descriptions to the schemas of the struct types.
func addDescriptions(schemas map[string]*jsonschema.Schema) error {
	var descriptions map[string]map[string]string
	if err := json.Unmarshal(descriptionsJSON, &descriptions); err != nil {
		return fmt.Errorf("read the descriptions of the API: %w", err)
	}
	for name, schema := range schemas {
		texts, isStruct := descriptions[name]
		if !isStruct {
			continue
		}
		schema.Description = texts[""]
		for field, property := range schema.Properties {
			property.Description = texts[field]
		}
	}
	return nil
}
