package apiserver

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"

	"k8s.io/apimachinery/pkg/runtime/schema"
)

const openAPIRoot = "/openapi/v3"

// openAPI answers questions about schemas. Clients get a list of documents, one for each group version. The hash in the
// address of a document lets them keep it.
func (h *handler) openAPI(w http.ResponseWriter, path string) error {
	if path == openAPIRoot {
		paths := map[string]any{}
		for _, gv := range h.documented() {
			document, err := h.document(gv)
			if err != nil {
				return err
			}
			sum := sha256.Sum256(document)
			name := strings.TrimPrefix(apiPath(gv), "/")
			paths[name] = map[string]string{
				"serverRelativeURL": openAPIRoot + "/" + name + "?hash=" + strings.ToUpper(hex.EncodeToString(sum[:])),
			}
		}
		return writeJSON(w, contentJSON, http.StatusOK, map[string]any{"paths": paths})
	}
	for _, gv := range h.documented() {
		if path == openAPIRoot+apiPath(gv) {
			document, err := h.document(gv)
			if err != nil {
				return err
			}
			w.Header().Set("Content-Type", contentJSON)
			_, _ = w.Write(document) // the client has gone
			return nil
		}
	}
	return errNotFound
}

// documented returns the group versions of all resources. Those without schemas have a document, too, because kubectl
// reads there whether it can apply their objects.
func (h *handler) documented() (all []string) {
	for _, gv := range h.versions(func(schema.GroupVersion) bool { return true }) {
		all = append(all, gv.String())
	}
	return all
}

func apiPath(groupVersion string) string {
	if strings.Contains(groupVersion, "/") {
		return "/apis/" + groupVersion
	}
	return "/api/" + groupVersion
}

// paths describes the resources of a group version. It has only what kubectl reads: the kinds, and how objects can be
// patched.
func (h *handler) paths(gv string, patch func(*Resource) map[string]any) map[string]any {
	paths := map[string]any{}
	for _, r := range h.Resources {
		if r.groupVersion().String() != gv || strings.Contains(r.Name, "/") {
			continue
		}
		path := apiPath(gv) + "/"
		if r.Namespaced {
			path += "namespaces/{namespace}/"
		}
		one := map[string]any{"get": operation(&r)}
		if r.Update != nil {
			one["patch"] = patch(&r)
		}
		paths[path+r.Name] = map[string]any{"get": operation(&r)}
		paths[path+r.Name+"/{name}"] = one
	}
	return paths
}

// document describes a group version.
func (h *handler) document(gv string) ([]byte, error) {
	schemas := json.RawMessage(h.Schemas[gv])
	if schemas == nil {
		schemas = json.RawMessage("{}")
	}
	document, err := json.Marshal(map[string]any{
		"openapi": "3.0.0", "info": map[string]string{"title": "Skerry", "version": h.Version},
		"paths":      h.paths(gv, patchOperation),
		"components": map[string]any{"schemas": schemas},
	})
	if err != nil {
		return nil, fmt.Errorf("encode the schemas of %s: %w", gv, err)
	}
	return document, nil
}

func operation(r *Resource) map[string]any {
	return map[string]any{
		"responses":                       map[string]any{"200": map[string]string{"description": "OK"}},
		"x-kubernetes-group-version-kind": map[string]string{"group": r.Group, "version": r.Version, "kind": r.Kind},
	}
}

func patchOperation(r *Resource) map[string]any {
	content := map[string]any{}
	for _, t := range patchTypes() {
		content[string(t)] = map[string]any{}
	}
	var parameters []any
	for _, name := range patchParameters() {
		parameters = append(parameters, map[string]any{
			"name": name, "in": "query", "schema": map[string]string{"type": "string"},
		})
	}
	patch := operation(r)
	patch["parameters"] = parameters
	patch["requestBody"] = map[string]any{"content": content}
	return patch
}
