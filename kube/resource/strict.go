package resource

import (
	"cmp"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"
)

// problems collects the errors in an object. It keeps the first problemsMax errors, and counts all.
type problems struct {
	found []error
	count int
	later *[]string // if not nil, gets the paths of unknown fields, which are then no errors
	// unread has the paths of values that could not be read. They look missing, which must not become a second error.
	unread []string
	// offered, if not nil, gets the allowed values of the validated fields by their paths.
	offered map[string]choices
}

func (p *problems) add(path, format string, args ...any) {
	if slices.Contains(p.unread, path) {
		return
	}
	if p.count++; p.count <= problemsMax {
		p.found = append(p.found, fmt.Errorf("%s: "+format, append([]any{path}, args...)...))
	}
}

func (p *problems) err() error {
	if p.count > problemsMax {
		return fmt.Errorf("%w\nand %d more errors", errors.Join(p.found...), p.count-problemsMax)
	}
	return errors.Join(p.found...)
}

// decode reads YAML or JSON into the object that v points to, except for the status. It adds unknown fields and invalid
// values to p, and reads the other fields. The caller must have checked doc with [plain.CheckYAML].
func decode(doc []byte, v any, p *problems) error {
	js, err := yaml.YAMLToJSONStrict(doc)
	if err != nil {
		return fmt.Errorf("read object: %w", err)
	}
	return decodeJSON(js, v, p)
}

// decodeJSON is decode for JSON.
func decodeJSON(js []byte, v any, p *problems) (err error) {
	var tree map[string]any
	if err := json.Unmarshal(js, &tree); err != nil {
		return fmt.Errorf("read object: %w", err)
	}
	delete(tree, "status")
	if tree["kind"] == SecretKind {
		rejectNullValues(tree, p)
	}
	unknown(tree, reflect.TypeOf(v), "", p)
	if js, err = json.Marshal(tree); err != nil {
		return fmt.Errorf("read object: %w", err)
	}
	wrong := new(json.UnmarshalTypeError)
	if err := json.Unmarshal(js, v); errors.As(err, &wrong) {
		p.add(wrong.Field, "expected %s, not a %s", describeType(wrong.Type), wrong.Value)
	} else if err != nil {
		return fmt.Errorf("read object: %w", err)
	}
	return nil
}

// Known removes the fields that this version does not know from a JSON document, and returns their paths.
func Known(doc []byte) (known []byte, unknownPaths []string, err error) {
	k, err := storedKind(doc)
	if err != nil {
		return nil, nil, err
	}
	tree, err := treeOf(doc)
	if err != nil {
		return nil, nil, err
	}
	unknown(tree, reflect.TypeOf(k.empty()), "", &problems{later: &unknownPaths})
	data, _ := tree["data"].(map[string]any)
	for key, value := range data {
		if value == nil { // a Kubernetes cluster may have such a value, which users must not apply
			data[key] = ""
		}
	}
	known, err = encode(tree)
	return known, unknownPaths, err
}

// describeType describes a type for users who do not know Go.
func describeType(t reflect.Type) string {
	switch t.Kind() {
	case reflect.Bool:
		return "true or false"
	case reflect.Int, reflect.Int32, reflect.Int64:
		return "an integer"
	case reflect.String:
		return "a string"
	case reflect.Slice:
		if t.Elem().Kind() == reflect.Uint8 {
			return "a string in base64"
		}
		return "a list"
	default:
		return "fields"
	}
}

// unknown reports the fields of tree that t does not have, and invalid values. It returns tree with its sizes and
// durations in the forms of Kubernetes. If tree itself is invalid, it returns false.
func unknown(tree any, t reflect.Type, path string, p *problems) (any, bool) {
	for t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	tree = respell(tree, path)
	read, err := readValue(tree, t, path)
	if err != nil {
		p.add(path, "%v", err)
		if len(p.unread) < problemsMax {
			p.unread = append(p.unread, path)
		}
		return tree, p.later != nil // Known leaves the error to Decode
	}
	if hasUnmarshaler(t) {
		return read, true
	}
	switch node := tree.(type) {
	case map[string]any:
		unknownIn(node, t, path, p)
	case []any:
		for i := 0; i < len(node) && t.Kind() == reflect.Slice; i++ {
			if _, valid := unknown(node[i], t.Elem(), fmt.Sprintf("%s[%d]", path, i), p); !valid {
				node[i] = nil
			}
		}
	}
	return tree, true
}

// readValue returns an error if a value cannot be read into t. It does not look at fields and items.
func readValue(value any, t reflect.Type, path string) (any, error) {
	switch {
	case value == nil:
		return nil, nil
	case t == reflect.TypeFor[resource.Quantity]():
		return readQuantity(value, path)
	case t == reflect.TypeFor[metav1.Duration]():
		return readDuration(value, path)
	case hasUnmarshaler(t):
		js, err := json.Marshal(value)
		return value, cmp.Or(err, json.Unmarshal(js, reflect.New(t).Interface()))
	}
	if text, is := value.(string); is && t == reflect.TypeFor[[]byte]() {
		if _, err := base64.StdEncoding.DecodeString(text); err != nil {
			return nil, errors.New("expected base64; encode the value, or use stringData for plain text in a Secret")
		}
	}
	return value, checkType(value, t)
}

// checkType returns an error if a value from JSON has another type than t. The decoder checks the range of numbers.
func checkType(value any, t reflect.Type) error {
	kind := t.Kind()
	have := ""
	fits := false
	switch value.(type) {
	case string:
		have = "a string"
		fits = kind == reflect.String || t == reflect.TypeFor[[]byte]()
	case bool:
		have, fits = "a bool", kind == reflect.Bool
	case float64, json.Number:
		have = "a number"
		fits = kind >= reflect.Int && kind <= reflect.Float64
	case []any:
		have, fits = "a list", kind == reflect.Slice
	default:
		have = "fields"
		fits = kind == reflect.Struct || kind == reflect.Map
	}
	switch {
	case fits, kind == reflect.Interface:
		return nil
	case kind == reflect.String && (have == "a bool" || have == "a number"):
		return fmt.Errorf("expected a string, not %s; put the value in quotes", have)
	}
	return fmt.Errorf("expected %s, not %s", describeType(t), have)
}

func unknownIn(node map[string]any, t reflect.Type, path string, p *problems) {
	known := map[string]reflect.Type{}
	if t.Kind() == reflect.Struct {
		known = fieldsOf(t)
	}
	for _, name := range sortedKeys(node) {
		at := strings.TrimPrefix(path+"."+name, ".")
		field, ok := known[name]
		if t.Kind() == reflect.Map {
			field, ok = t.Elem(), true
		}
		switch {
		case ok:
			if node[name], ok = unknown(node[name], field, at, p); !ok {
				delete(node, name) // otherwise the decoder would stop at this field
			}
		case t.Kind() == reflect.Struct && p.later != nil:
			*p.later = append(*p.later, at)
			delete(node, name)
		case t.Kind() == reflect.Struct:
			p.unknownField(path, name, known)
			delete(node, name) // otherwise the decoder could read it, unchecked, as a field in another letter case
		}
	}
}

// unknownField reports a name that the fields at path do not have.
func (p *problems) unknownField(path, name string, known map[string]reflect.Type) {
	shown, hint := withoutValue(name)
	if hint == "" && p.count < problemsMax {
		hint = suggestName(name, sortedKeys(known))
	}
	p.add(strings.TrimPrefix(path+"."+shown, "."), "unknown field%s", hint)
}

// withoutValue returns a key for a message. YAML reads {key:value} and {key=value} as one key. The value can be a
// secret, and messages are logged, so it is cut off. hint is the remedy, if there is one.
func withoutValue(key string) (shown, hint string) {
	switch i := strings.IndexAny(key, ":= $"); {
	case i < 0:
		return key, ""
	case key[i] == ':', key[i] == '=':
		return key[:i+1] + "…", "; put a colon and a space between the name and the value"
	default:
		return key[:i+1] + "…", ""
	}
}

// hasUnmarshaler reports whether a type parses its own JSON.
func hasUnmarshaler(t reflect.Type) bool {
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	return reflect.PointerTo(t).Implements(reflect.TypeFor[json.Unmarshaler]())
}

// fieldsOf returns the types of the fields of a struct by their JSON names, including embedded fields.
func fieldsOf(t reflect.Type) map[string]reflect.Type {
	all := map[string]reflect.Type{}
	for f := range t.Fields() {
		name, options, _ := strings.Cut(f.Tag.Get("json"), ",")
		switch {
		case name == "-", !f.IsExported() && !f.Anonymous:
		case f.Anonymous && (name == "" || strings.Contains(options, "inline")):
			maps.Copy(all, fieldsOf(f.Type))
		default:
			all[cmp.Or(name, f.Name)] = f.Type
		}
	}
	return all
}

func sortedKeys[V any](m map[string]V) []string {
	keys := make([]string, 0, len(m))
	for k := range m {
		keys = append(keys, k)
	}
	slices.Sort(keys)
	return keys
}

// suggestName returns a hint for an unknown name: the most similar known name, or the list of all known names.
func suggestName(name string, known []string) string {
	if best := similarName(name, known); best != "" {
		return ": did you mean " + best + "?"
	}
	return "; there are " + strings.Join(known, ", ")
}

// similarName returns the known name that name is most likely a typo of, or "".
func similarName(name string, known []string) string {
	best, at := "", max(2, len(name)/3)+1
	for _, k := range known {
		if len(name) > 2*len(k) { // so that a long name cannot make the comparison slow
			continue
		}
		if d := distance(strings.ToLower(name), strings.ToLower(k)); d < at {
			best, at = k, d
		}
	}
	return best
}

// distance returns the Levenshtein distance between a and b.
func distance(a, b string) int {
	last := make([]int, len(b)+1)
	for j := range last {
		last[j] = j
	}
	for i := range len(a) {
		next := make([]int, len(b)+1)
		next[0] = i + 1
		for j := range len(b) {
			change := last[j]
			if a[i] != b[j] {
				change++
			}
			next[j+1] = min(change, last[j+1]+1, next[j]+1)
		}
		last = next
	}
	return last[len(b)]
}

func sorted(lines []string) []string {
	slices.Sort(lines)
	return lines
}
