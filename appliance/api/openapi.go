package api

import (
	"encoding/json"
	"net/http"
	"reflect"
	"slices"
	"strings"
	"sync"
	"unicode"

	"github.com/google/jsonschema-go/jsonschema"
)

// openAPIPath is the path of the OpenAPI document of the control API.
const openAPIPath = Prefix + "/openapi"

// An openAPI is an OpenAPI 3.1 document. Its fields are named as in the specification.
type openAPI struct {
	OpenAPI    string                             `json:"openapi"`
	Info       map[string]string                  `json:"info"`
	Security   []map[string][]string              `json:"security"`
	Paths      map[string]map[string]apiOperation `json:"paths"` // by path and method
	Components map[string]any                     `json:"components"`
}

type apiOperation struct {
	ID         string                `json:"operationId"`
	Summary    string                `json:"summary"`
	Parameters []apiParameter        `json:"parameters,omitempty"`
	Body       *apiMessage           `json:"requestBody,omitempty"`
	Responses  map[string]apiMessage `json:"responses"`
}

type apiParameter struct {
	Name        string             `json:"name"`
	In          string             `json:"in"` // path or query
	Description string             `json:"description,omitempty"`
	Required    bool               `json:"required,omitempty"`
	Schema      *jsonschema.Schema `json:"schema"`
}

type apiMessage struct {
	Description string              `json:"description,omitempty"`
	Required    bool                `json:"required,omitempty"`
	Content     map[string]apiMedia `json:"content,omitempty"`
}

type apiMedia struct {
	Schema *jsonschema.Schema `json:"schema,omitempty"`
	// Item is the schema of one line. Only OpenAPI 3.2 has a standard field for it.
	Item *jsonschema.Schema `json:"x-itemSchema,omitempty"`
}

// openAPIRoute returns the route of the OpenAPI document. The first request makes the document.
func (h *handler) openAPIRoute() route {
	document := sync.OnceValues(func() (json.RawMessage, error) { return newOpenAPI(h.routes()) })
	return forViewers(h, "GET "+openAPIPath, "Show this description",
		func(*http.Request, Viewer) (json.RawMessage, error) { return document() })
}

// newOpenAPI returns the OpenAPI document for routes.
func newOpenAPI(routes []route) ([]byte, error) {
	s := newSchemaSet()
	failed := apiMessage{
		Description: "The operation failed.", Content: jsonContent(s.responseSchema(reflect.TypeFor[Failure]())),
	}
	paths := map[string]map[string]apiOperation{}
	for _, r := range routes {
		method, path, _ := strings.Cut(r.pattern, " ")
		op := apiOperation{
			ID: operationID(method, path), Summary: r.summary, Parameters: r.parameters(path), Body: r.requestBody(s),
			Responses: map[string]apiMessage{"200": r.success(s), "default": failed},
		}
		if paths[path] == nil {
			paths[path] = map[string]apiOperation{}
		}
		paths[path][strings.ToLower(method)] = op
	}
	all, err := s.components()
	if err != nil {
		return nil, err
	}
	describeObjectFields(all)
	if err := addDescriptions(all); err != nil {
		return nil, err
	}
	return json.Marshal(openAPI{
		OpenAPI: "3.1.0",
		Info: map[string]string{
			"title": "Skerry control API", "version": "v1",
			"description": "Later releases keep all paths and fields, and may add more. Ignore fields that you do not know.",
		},
		Security: []map[string][]string{{"basic": {}}, {"bearer": {}}},
		Paths:    paths,
		Components: map[string]any{"schemas": all, "securitySchemes": map[string]map[string]string{
			"basic": {"type": "http", "scheme": "basic"}, "bearer": {"type": "http", "scheme": "bearer"},
		}},
	})
}

func jsonContent(schema *jsonschema.Schema) map[string]apiMedia {
	return map[string]apiMedia{contentJSON: {Schema: schema}}
}

// requestBody describes the body of a request. It returns nil if the route takes none.
func (r route) requestBody(s *schemaSet) *apiMessage {
	if r.inContent != "" {
		return &apiMessage{Content: map[string]apiMedia{r.inContent: {Schema: &jsonschema.Schema{Type: "string"}}}}
	}
	if r.in == nil || r.in == reflect.TypeFor[noBody]() {
		return nil
	}
	required := slices.DeleteFunc(requiredInput(r.pattern), func(name string) bool {
		return slices.ContainsFunc(r.query, func(p parameter) bool { return p.name == name })
	})
	return &apiMessage{Required: len(required) > 0, Content: jsonContent(s.requestSchema(r.in, required))}
}

// success describes the response to a successful request.
func (r route) success(s *schemaSet) apiMessage {
	m := apiMessage{Description: "The operation succeeded."}
	switch {
	case r.outSchema != "":
		m.Content = jsonContent(schemaRef(r.outSchema))
	case r.content == contentLines:
		m.Description = "The operation has started, and can still fail. Each line is one JSON object with the schema " +
			"event. The operation has succeeded only if the last line has done: true. A line with failure has the error."
		lines := &jsonschema.Schema{Type: "array", Items: s.responseSchema(r.out)} // as OpenAPI 3.2 models a sequence
		m.Content = map[string]apiMedia{contentLines: {Schema: lines, Item: s.responseSchema(r.out)}}
	case r.content != contentJSON:
		m.Content = map[string]apiMedia{r.content: {Schema: &jsonschema.Schema{Type: "string", Format: "binary"}}}
	case r.out != reflect.TypeFor[noBody]():
		m.Content = jsonContent(s.responseSchema(r.out))
	}
	return m
}

// parameters returns the parameters in the path and in the query.
func (r route) parameters(path string) (all []apiParameter) {
	text := &jsonschema.Schema{Type: "string"}
	for part := range strings.SplitSeq(path, "/") {
		if name, is := strings.CutPrefix(part, "{"); is {
			all = append(all, apiParameter{Name: strings.TrimSuffix(name, "}"), In: "path", Required: true, Schema: text})
		}
	}
	for _, p := range r.query {
		described := apiParameter{
			Name: p.name, In: "query", Description: p.meaning, Schema: text,
			Required: slices.Contains(requiredInput(r.pattern), p.name),
		}
		if p.repeatable() {
			described.Schema = &jsonschema.Schema{Type: "array", Items: text}
		}
		all = append(all, described)
	}
	return all
}

// operationID returns a name for an operation, such as getStatus or postClusterMembersNameDrain.
func operationID(method, path string) string {
	id := strings.ToLower(method)
	for word := range strings.FieldsFuncSeq(strings.TrimPrefix(path, Prefix), func(r rune) bool {
		return !unicode.IsLetter(r) && !unicode.IsDigit(r)
	}) {
		id += strings.ToUpper(word[:1]) + word[1:]
	}
	return id
}
