package api

import (
	"encoding/json"
	"net/http"
	"reflect"

	"skerry.dev/skerry/appliance/api/outcome"
	"skerry.dev/skerry/kube/resource"
)

const revealPath = Prefix + "/objects/reveal"

// objectRoutes returns the routes for configuration objects. Clients read objects at the same paths as in Kubernetes.
// All other operations are below [Prefix].
func (h *handler) objectRoutes() []route {
	all := []route{
		h.forMembers("POST "+Prefix+"/objects/apply", "Create or change an object",
			limited(func(o RulesOperator, r *http.Request, actor string, q ApplyRequest) (Applied, error) {
				return o.ApplyObject(r.Context(), q, actor)
			})),
		h.forMembers("POST "+Prefix+"/objects/delete", "Delete an object",
			limited(func(o RulesOperator, r *http.Request, actor string, q ObjectName) (noBody, error) {
				outcome.Of(r.Context()).Change = "deleted"
				return noBody{}, o.DeleteObject(r.Context(), q, actor)
			})),
		h.forAdmins("POST "+revealPath, "Show an object with its secret values",
			document(reflect.TypeFor[ObjectName](), func(r *http.Request, actor string) ([]byte, error) {
				var q ObjectName
				if err := readJSON(r, &q); err != nil {
					return nil, err
				}
				return h.Operator.Reveal(r.Context(), q, actor)
			})).respondingWith(anyObjectSchema),
	}
	for _, k := range append(resource.Kinds(), resource.Views()...) {
		all = append(all, h.kindRoutes(k)...)
	}
	return all
}

// kindRoutes returns the routes that read the objects of a kind.
func (h *handler) kindRoutes(k resource.Kind) []route {
	schema := objectSchemaPrefix + k.Name
	get := func(path, summary string, op func(RulesOperator) operation) route {
		if k.Name == resource.RetentionKind || k.Name == resource.QuotaKind {
			return h.forMembers("GET "+path, summary+k.Name, op).respondingWith(schema)
		}
		return h.forAdmins("GET "+path, summary+k.Name, op(h.Operator)).respondingWith(schema)
	}
	list := get(k.Path(), "List the objects of the kind ",
		limited(func(o RulesOperator, r *http.Request, _ string, _ noBody) (objectList, error) {
			docs, err := o.Objects(r.Context(), k.Name)
			list := objectList{APIVersion: "v1", Kind: "List", Items: make([]json.RawMessage, len(docs))}
			for i, doc := range docs {
				list.Items[i] = doc
			}
			return list, err
		})).respondingWith(schema + "List")
	show := func(o RulesOperator) operation {
		return document(nil, func(r *http.Request, _ string) ([]byte, error) {
			return o.Object(r.Context(), k.Name, k.FullName(r.PathValue("namespace"), r.PathValue("name")))
		})
	}
	all := []route{list, get(k.ObjectPath("{namespace}", "{name}"), "Show an object of the kind ", show)}
	if k.Delegable {
		all = append(all, get(k.ObjectPath("", "{name}"), "Show a central object of the kind ", show))
	}
	return all
}

// objectList is a list of objects in the format that kubectl prints.
type objectList struct {
	APIVersion string            `json:"apiVersion"`
	Kind       string            `json:"kind"`
	Items      []json.RawMessage `json:"items"`
}

// document returns an operation that responds with the JSON from f, byte for byte. If f decodes a request, in is its
// type.
func document(in reflect.Type, f func(r *http.Request, actor string) ([]byte, error)) operation {
	m := bodyTypes{in: in, out: reflect.TypeFor[json.RawMessage](), content: contentJSON}
	return operation{m, func(w http.ResponseWriter, r *http.Request, actor string) error {
		doc, err := f(r, actor)
		if err != nil {
			return err
		}
		w.Header().Set("Content-Type", contentJSON)
		_, err = w.Write(doc)
		return err
	}}
}
