package apiserver

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"

	openapiv2 "github.com/google/gnostic-models/openapiv2"
	"google.golang.org/protobuf/proto"
	"k8s.io/apimachinery/pkg/types"
)

const (
	swaggerPath     = "/openapi/v2"
	swaggerProtobuf = "application/com.github.proto-openapi.spec.v2@v1.0+protobuf"
	// swaggerResponse is the Content-Type for swaggerProtobuf. Clients ask for that type, but cannot parse its "@".
	swaggerResponse = "application/com.github.proto-openapi.spec.v2.v1.0+protobuf"
)

// swagger answers clients that read the older version 2 of OpenAPI. Argo CD and old versions of oc are among them. It
// has all resources in one document.
func (h *handler) swagger(w http.ResponseWriter, r *http.Request) error {
	paths := map[string]any{}
	definitions := map[string]json.RawMessage{}
	for _, gv := range h.documented() {
		maps.Copy(paths, h.paths(gv, swaggerPatch))
		if schemas := h.Schemas[gv]; schemas != nil {
			schemas = bytes.ReplaceAll(schemas, []byte(`"#/components/schemas/`), []byte(`"#/definitions/`))
			if err := json.Unmarshal(schemas, &definitions); err != nil {
				return fmt.Errorf("read the schemas of %s: %w", gv, err)
			}
		}
	}
	document, err := json.Marshal(map[string]any{
		"swagger": "2.0", "info": map[string]string{"title": "Skerry", "version": h.Version},
		"paths": paths, "definitions": definitions,
	})
	if err != nil {
		return fmt.Errorf("encode the schemas: %w", err)
	}
	o, _ := choose(r, mediaOffer{mediaType: contentJSON}, mediaOffer{mediaType: swaggerProtobuf},
		mediaOffer{mediaType: swaggerResponse})
	if o.mediaType == swaggerProtobuf || o.mediaType == swaggerResponse {
		o.mediaType = swaggerResponse
		parsed, err := openapiv2.ParseDocument(document)
		if err == nil {
			document, err = proto.Marshal(parsed)
		}
		if err != nil {
			return fmt.Errorf("encode the schemas: %w", err)
		}
	}
	w.Header().Set("Content-Type", o.mediaType)
	_, _ = w.Write(document) // the client has gone
	return nil
}

// swaggerPatch describes how objects of a resource can be patched.
func swaggerPatch(r *Resource) map[string]any {
	var parameters []any
	for _, name := range patchParameters() {
		parameters = append(parameters, map[string]any{"name": name, "in": "query", "type": "string"})
	}
	patch := operation(r)
	patch["parameters"] = parameters
	patch["consumes"] = patchTypes()
	return patch
}

func patchParameters() []string {
	return []string{"dryRun", "fieldManager", "fieldValidation", "force"}
}

func patchTypes() []types.PatchType {
	return []types.PatchType{
		types.ApplyPatchType, types.JSONPatchType, types.MergePatchType, types.StrategicMergePatchType,
	}
}
