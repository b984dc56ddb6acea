package api

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"reflect"
	"slices"
	"strings"
)

// dryRunField is the field of a request that asks for a preview.
const dryRunField = "dryRun"

var errNoDryRun = fmt.Errorf("%w: this operation has no dry run, so nothing was changed; remove %s to run it",
	errBadRequest, dryRunField)

// checkingQuery returns a function that serves the operation if [checkQuery] accepts the request.
func (op operation) checkingQuery(declared []parameter) serveFunc {
	return func(w http.ResponseWriter, r *http.Request, actor string) error {
		if err := checkQuery(r, op.in, declared); err != nil {
			return err
		}
		return op.serve(w, r, actor)
	}
}

// checkQuery returns an error if a change would ignore a parameter that is meant to narrow it. Other unknown parameters
// are accepted, because released programs may send them. body is the type of the request's body, or nil.
func checkQuery(r *http.Request, body reflect.Type, declared []parameter) error {
	if r.Method == http.MethodGet || r.Method == http.MethodHead {
		return nil
	}
	values := r.URL.Query()
	// The raw query also has the pairs that the parser drops, because of a semicolon or a wrong escape.
	for pair := range strings.FieldsFuncSeq(r.URL.RawQuery, func(c rune) bool { return c == '&' || c == ';' }) {
		key, _, _ := strings.Cut(pair, "=")
		if decoded, err := url.QueryUnescape(key); err == nil {
			key = decoded
		}
		if err := checkParameter(key, values[key], body, declared); err != nil {
			return err
		}
	}
	return nil
}

func checkParameter(key string, values []string, body reflect.Type, declared []parameter) error {
	name := looseName(key)
	for _, p := range declared {
		switch {
		case looseName(p.name) != name:
		case p.name != key || len(values) == 0:
			return fmt.Errorf("%w: the parameter %.100q is malformed; write %s=VALUE, with the value URL-encoded",
				errBadRequest, key, p.name)
		case !p.repeatable() && slices.Min(values) != slices.Max(values):
			return fmt.Errorf("%w: the parameter %s has several values; send one request for each", errBadRequest, key)
		default:
			return nil
		}
	}
	switch field := findField(body, name); {
	case field == dryRunField:
		return fmt.Errorf(`%w: %.100s has no effect in the URL, so nothing was changed; put "%s": true into the JSON body`,
			errBadRequest, key, field)
	case field != "":
		return fmt.Errorf("%w: %.100s has no effect in the URL, so nothing was changed; set %s in the JSON body",
			errBadRequest, key, field)
	case name == looseName(dryRunField):
		return errNoDryRun
	}
	return nil
}

// looseName maps the likely spellings of a name to one text. For example, older-than matches olderThanNanoseconds.
func looseName(name string) string {
	letters := strings.Map(func(r rune) rune {
		if strings.ContainsRune("-_[]", r) {
			return -1
		}
		return r
	}, strings.ToLower(name))
	return strings.TrimSuffix(letters, "nanoseconds")
}

// findField returns the JSON path of the field within t whose name or path has this [looseName], or "". t may be nil.
func findField(t reflect.Type, name string) string {
	for t != nil && (t.Kind() == reflect.Pointer || t.Kind() == reflect.Slice) {
		t = t.Elem()
	}
	if t == nil || t.Kind() != reflect.Struct {
		return ""
	}
	for field := range jsonFields(t) {
		if looseName(field) == name {
			return field
		}
	}
	for field, f := range jsonFields(t) {
		if inner := findField(f.Type, strings.TrimPrefix(name, looseName(field)+".")); inner != "" {
			return field + "." + inner
		}
	}
	return ""
}

// decodeAll decodes a body into v. It returns an error for an unknown field, and for text after the JSON value.
func decodeAll(body []byte, v any) error {
	dec := json.NewDecoder(bytes.NewReader(body))
	dec.DisallowUnknownFields()
	if err := dec.Decode(v); err != nil {
		return fmt.Errorf("%w: %w", errBadRequest, err)
	}
	if len(bytes.TrimSpace(body[dec.InputOffset():])) > 0 {
		return fmt.Errorf("%w: the body continues after its JSON value; put all fields into one object", errBadRequest)
	}
	return nil
}

// rejectDryRun is for operations without a dry run whose bodies may have the unknown fields of other versions.
func rejectDryRun(body []byte) error {
	var q struct {
		DryRun json.RawMessage `json:"dryRun"`
	}
	if json.Unmarshal(body, &q) == nil && q.DryRun != nil {
		return errNoDryRun
	}
	return nil
}
