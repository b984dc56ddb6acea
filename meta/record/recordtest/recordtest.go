// Package recordtest freezes the formats of private records.
package recordtest

import (
	"cmp"
	"encoding"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"skerry.dev/skerry/meta/record"
)

// Frozen fails the test if a kind has lost or changed a field that testdata/records/KIND.txt lists. New fields are
// allowed, because other releases ignore them. If the file is missing, Frozen fails and prints its content.
func Frozen[T any](t *testing.T, kind record.Kind[T]) {
	t.Helper()
	have := fields("$", reflect.TypeFor[T]())
	file := filepath.Join("testdata", "records", string(kind)+".txt")
	frozen, err := os.ReadFile(file)
	if errors.Is(err, fs.ErrNotExist) {
		t.Fatalf("a released kind must keep its name; for a new kind, write into %s:\n%s", file, strings.Join(have, "\n"))
	}
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(frozen)) {
		if field := strings.TrimSpace(line); !slices.Contains(have, field) {
			t.Errorf("%s has lost the field %s, which stored records have", string(kind), field)
		}
	}
}

// fields returns the JSON path and the type of each value in t, which must not be recursive.
func fields(path string, t reflect.Type) []string {
	switch reflect.New(t).Interface().(type) {
	case *record.Text, json.Marshaler, encoding.TextMarshaler:
		return []string{path + " " + t.Name()}
	}
	switch t.Kind() {
	case reflect.Pointer:
		return fields(path, t.Elem())
	case reflect.Slice, reflect.Array:
		return fields(path+"[]", t.Elem())
	case reflect.Map:
		return fields(path+".*", t.Elem())
	case reflect.Struct:
		if t.NumField() == 0 {
			return []string{path + " {}"}
		}
		return structFields(path, t)
	default:
		return []string{path + " " + t.Kind().String()}
	}
}

func structFields(path string, t reflect.Type) (all []string) {
	for f := range t.Fields() {
		name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
		switch {
		case f.Anonymous && name == "":
			all = append(all, fields(path, f.Type)...)
		case f.IsExported() && name != "-":
			all = append(all, fields(path+"."+cmp.Or(name, f.Name), f.Type)...)
		}
	}
	return all
}
