package api

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"reflect"
	"strings"

	"skerry.dev/skerry/appliance/api/outcome"
	"skerry.dev/skerry/appliance/auth"
)

// A route is one pattern of the control API with its handler and its description. [Handler], the OpenAPI document and
// [ActivityNamer] are all made from the routes.
type route struct {
	pattern string // as for http.ServeMux, with a method
	summary string // one line for the OpenAPI document; a long one needs a row in shortActions
	query   []parameter
	bodyTypes
	handler http.Handler // checks the access of the caller first
}

// A parameter is a key in the query of a URL.
type parameter struct{ name, meaning string }

// repeatable reports whether the operation reads all values of the parameter.
func (p parameter) repeatable() bool { return strings.HasSuffix(p.meaning, "(repeatable)") }

// bodyTypes describes the bodies of a request and of its response.
type bodyTypes struct {
	in, out   reflect.Type // nil if the body is not JSON
	content   string       // the media type of the response
	outSchema string       // if set, the name of the schema that describes the response instead of out
	inContent string       // the media type of a request body that is not JSON
}

// bodiesOf describes a request with a Q, and a response with an A in the media type content.
func bodiesOf[Q, A any](content string) bodyTypes {
	return bodyTypes{in: reflect.TypeFor[Q](), out: reflect.TypeFor[A](), content: content}
}

// noBody is the type of a request without a body, and of a response without data.
type noBody = struct{}

// An operation serves the requests of a route after the access check.
type operation struct {
	bodyTypes
	serve serveFunc
}

// A serveFunc serves one request of actor. If it returns an error, it must not have written a response.
type serveFunc func(w http.ResponseWriter, r *http.Request, actor string) error

// respondingWith returns the route with a named schema for its response.
func (r route) respondingWith(schema string) route {
	r.outSchema = schema
	return r
}

// forAdmins returns a route for callers that [Config.Admit] accepts.
func (h *handler) forAdmins(pattern, summary string, op operation, query ...parameter) route {
	return route{pattern, summary, query, op.bodyTypes, h.withAccessCheck(op.checkingQuery(query))}
}

// forUsers returns a route for callers that [Config.Admit] accepts or refuses with [ErrForbidden]. The operation must
// check the roles of the caller and write the audit record itself.
func (h *handler) forUsers(pattern, summary string, op operation, query ...parameter) route {
	return route{pattern, summary, query, op.bodyTypes, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		actor, err := h.Admit(r)
		if actor == auth.ActorLocal {
			r = r.WithContext(auth.WithEdit(auth.WithLocal(r.Context())))
		}
		if err == nil || errors.Is(err, ErrForbidden) {
			err = op.checkingQuery(query)(w, r, actor)
		}
		if err != nil {
			h.fail(w, r, err)
		}
	})}
}

// forMembers returns a route for administrators, and for callers that [Config.Member] accepts. The operation must use
// only the operator that op gets.
func (h *handler) forMembers(pattern, summary string, op func(RulesOperator) operation, query ...parameter) route {
	serve := func(w http.ResponseWriter, r *http.Request) {
		var o RulesOperator = h.Operator
		actor, err := h.Admit(r)
		if errors.Is(err, ErrForbidden) && h.Member != nil {
			o, actor, err = h.Member(r)
		}
		h.serveAudited(w, r, actor, err, op(o).checkingQuery(query))
	}
	return route{pattern, summary, query, op(nil).bodyTypes, http.HandlerFunc(serve)}
}

// forViewers returns a route for callers that [Config.View] accepts. f must hide the data that the viewer may not see.
func forViewers[A any](
	h *handler, pattern, summary string, f func(*http.Request, Viewer) (A, error), query ...parameter,
) route {
	r := askedByViewers(h, pattern, summary, func(r *http.Request, v Viewer, _ noBody) (A, error) { return f(r, v) })
	r.in, r.query = nil, query
	return r
}

// askedByViewers is [forViewers] for a request with a body.
func askedByViewers[Q, A any](h *handler, pattern, summary string, f func(*http.Request, Viewer, Q) (A, error)) route {
	m := bodiesOf[Q, A](contentJSON)
	return route{pattern, summary, nil, m, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		v, err := h.View(r)
		if err == nil {
			err = answer(func(r *http.Request, _ string, q Q) (A, error) { return f(r, v, q) }).serve(w, r, "")
		}
		if err != nil {
			h.fail(w, r, err)
		}
	})}
}

// withAccessCheck returns a handler that calls serve if [Config.Admit] accepts the caller. The handler writes the audit
// record, and turns an error into a response.
func (h *handler) withAccessCheck(serve serveFunc) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		actor, err := h.Admit(r)
		h.serveAudited(w, r, actor, err, serve)
	})
}

// serveAudited is the part of withAccessCheck after the check. err is the result of the check.
func (h *handler) serveAudited(w http.ResponseWriter, r *http.Request, actor string, err error, serve serveFunc) {
	ctx := outcome.Track(r.Context())
	r = r.WithContext(ctx)
	outcome.Of(ctx).Object = objectInURL(r)
	audited := false
	if err == nil {
		err = serve(w, r, actor)
		// An admission needs no record here, because the operator records the decision together with the image.
		changes := r.Method != http.MethodGet && r.URL.Path != admitPath
		audited = changes || r.URL.Path == backupPath
	}
	if audited || errors.Is(err, ErrForbidden) {
		h.Audit(r, actor, err)
	}
	if err != nil {
		h.fail(w, r, err)
	}
}

// answer returns an operation that decodes a Q from the request, calls f, and responds with the result in JSON.
func answer[Q, A any](f func(r *http.Request, actor string, q Q) (A, error)) operation {
	m := bodiesOf[Q, A](contentJSON)
	return operation{m, func(w http.ResponseWriter, r *http.Request, actor string) error {
		var q Q
		if err := readJSON(r, &q); err != nil {
			return err
		}
		a, err := f(r, actor, q)
		if err != nil {
			return err
		}
		nameObject(r.Context(), &a)
		return writeJSON(w, a)
	}}
}

func writeJSON(w http.ResponseWriter, v any) error {
	w.Header().Set("Content-Type", contentJSON)
	return encodeResponse(w, v)
}

// withProgress returns a long operation. It decodes a Q from the request and calls f. Each report of progress and the
// result of f become one line of the response, by toEvent.
func withProgress[Q, R any](
	h *handler, toEvent func(*R) event, f func(r *http.Request, actor string, q Q, progress func(R)) (R, error),
) operation {
	m := bodiesOf[Q, event](contentLines)
	return operation{m, func(w http.ResponseWriter, r *http.Request, actor string) error {
		var q Q
		if err := readJSON(r, &q); err != nil {
			return err
		}
		h.stream(r.Context(), w, func(send func(event)) error {
			result, err := f(r, actor, q, func(p R) { send(toEvent(&p)) })
			if err == nil {
				send(toEvent(&result))
			}
			return err
		})
		return nil
	}}
}

// stream writes each event that f sends as one line. The status is always 200, because it is sent before f ends. The
// last line reports success or the error of f.
func (h *handler) stream(ctx context.Context, w http.ResponseWriter, f func(send func(event)) error) {
	w.Header().Set("Content-Type", contentLines)
	enc := json.NewEncoder(w)
	flush := http.NewResponseController(w)
	send := func(e event) {
		_ = enc.Encode(e) // if the client has disconnected, ctx ends the operation
		_ = flush.Flush()
	}
	err := f(send)
	if err == nil {
		send(event{Done: true, Warnings: outcome.Warnings(ctx)})
		return
	}
	outcome.Of(ctx).Err = err
	if ctx.Err() == nil {
		send(event{Failure: h.failure(err), Warnings: outcome.Warnings(ctx)})
	}
}
