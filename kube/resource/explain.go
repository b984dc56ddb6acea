package resource

import (
	"fmt"
	"reflect"
	"strings"

	"skerry.dev/skerry/appliance/plain"
)

// The description of a field in a list is indented, and wrapped for a terminal.
const (
	indent    = "      "
	textWidth = 80
)

// swaggerDocumenter is a type that describes its fields by their JSON names. The key "" describes the type itself.
type swaggerDocumenter interface{ SwaggerDoc() map[string]string }

// Explain returns the description of a kind or a field, and the effect of the field in this registry. An example of a
// path is config.imageregistry.spec.readOnly.
func Explain(path string) (string, error) {
	k, rest, err := splitPath(path)
	if err != nil {
		return "", err
	}
	t, at, text, err := k.field(rest)
	if err != nil {
		return "", err
	}
	var b strings.Builder
	fmt.Fprintf(&b, "%s %s", k.Name, k.APIVersion())
	if at != "" {
		fmt.Fprintf(&b, "\n%s: %s", at, typeName(t))
	}
	fmt.Fprintf(&b, "\n\n%s\n", wrapped(text))
	b.WriteString(k.verdictOn(at))
	if t, _ = inner(t); t.Kind() == reflect.Struct && !hasUnmarshaler(t) {
		known := fieldsOf(t)
		for _, name := range sortedKeys(known) {
			fmt.Fprintf(&b, "\n  %s: %s", name, typeName(known[name]))
			if text := docOf(t, name); text != "" {
				b.WriteString("\n" + indent + strings.Join(plain.Wrap(text, textWidth-len(indent)), "\n"+indent))
			}
		}
		b.WriteString("\n")
	}
	return b.String(), nil
}

// wrapped wraps each line of a description.
func wrapped(text string) string {
	var lines []string
	for line := range strings.Lines(strings.TrimSpace(text)) {
		lines = append(lines, plain.Wrap(line, textWidth)...)
	}
	return strings.Join(lines, "\n")
}

// field returns the type of a field, its path with [] after each list, and its description.
func (k Kind) field(path string) (t reflect.Type, at, text string, err error) {
	t = reflect.TypeOf(k.empty()).Elem()
	text = docOf(t, "")
	for name := range strings.SplitSeq(path, ".") {
		if name == "" {
			continue
		}
		var list string
		if t, list = inner(t); t.Kind() != reflect.Struct {
			return nil, "", "", fmt.Errorf("%s.%s has no fields", k.Short, at)
		}
		known := fieldsOf(t)
		next, ok := known[name]
		if !ok {
			return nil, "", "", fmt.Errorf("%s: unknown field %s%s", k.Short, name, suggestName(name, sortedKeys(known)))
		}
		text = docOf(t, name)
		t = next
		at = strings.TrimPrefix(at+list+"."+name, ".")
	}
	return t, at, text, nil
}

// inner returns the element type behind all pointers and lists of t, and one [] for each list.
func inner(t reflect.Type) (of reflect.Type, list string) {
	for t.Kind() == reflect.Pointer || t.Kind() == reflect.Slice {
		if t.Kind() == reflect.Slice {
			list += "[]"
		}
		t = t.Elem()
	}
	return t, list
}

// splitPath splits a path into a kind and a field. The kind is the longest prefix that [FindKind] accepts.
func splitPath(path string) (k Kind, field string, err error) {
	words := strings.Split(path, ".")
	for n := len(words); n > 0; n-- {
		if k, err = FindKind(strings.Join(words[:n], ".")); err == nil {
			return k, strings.Join(words[n:], "."), nil
		}
	}
	return k, "", err
}

// verdictOn describes the effect of a field in this registry. It returns "" if the field has no verdict.
func (k Kind) verdictOn(path string) string {
	for _, f := range k.Fields() {
		if f.Path != path {
			continue
		}
		switch f.Verdict {
		case Honoured:
			return "\nHere: honoured.\n"
		case Waiting:
			return "\nHere: kept; " + f.Why + ".\n"
		case NotApplicable:
			return "\nHere: not applicable: " + f.Why + ".\n"
		case InPods:
			return "\nHere: applied to the registry's pods; where it runs in none, not applicable: " + f.Why + ".\n"
		case Elsewhere:
			return "\nHere: " + f.Why + ".\n"
		}
	}
	return ""
}

// docOf returns the description of a field of t, or of a type that t embeds.
func docOf(t reflect.Type, name string) string {
	if d, ok := reflect.Zero(t).Interface().(swaggerDocumenter); ok {
		if text := d.SwaggerDoc()[name]; text != "" {
			return text
		}
	}
	for f := range t.Fields() {
		tag, _, _ := strings.Cut(f.Tag.Get("json"), ",")
		if name == "" || !f.Anonymous || tag != "" {
			continue
		}
		if text := docOf(f.Type, name); text != "" {
			return text
		}
	}
	if name == "metadata" { // it means the same in all kinds
		return "the name of the object, its labels and its annotations"
	}
	return ""
}

func typeName(t reflect.Type) string {
	switch t.Kind() {
	case reflect.Pointer:
		return typeName(t.Elem())
	case reflect.Slice:
		return "list of " + typeName(t.Elem())
	case reflect.Map:
		return "map"
	case reflect.Struct:
		return t.Name()
	default:
		return t.Kind().String()
	}
}
