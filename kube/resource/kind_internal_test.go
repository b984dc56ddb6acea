package resource

import (
	"reflect"
	"slices"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

func TestEachWordFindsItsKind(t *testing.T) {
	for _, k := range Kinds() {
		for _, word := range slices.DeleteFunc([]string{k.Name, k.Plural, k.Short, k.Alias}, func(w string) bool {
			return w == ""
		}) {
			if found, err := FindKind(word); err != nil || found != k {
				t.Errorf("%s finds %s (%v), want %s", word, found.Name, err, k.Name)
			}
		}
	}
}

func TestEachRowIsComplete(t *testing.T) {
	for _, k := range Kinds() {
		if _, ok := k.empty().(metav1.ObjectMetaAccessor); !ok {
			t.Errorf("%s does not embed ObjectMeta", k.Name)
		}
		k.funcs.validate(k.empty(), new(problems)) // panics if the row has no validation
		doc, err := k.Default(false)
		if (err == nil) != k.Single() {
			t.Errorf("%s: default: %v; exactly the single kinds must have one", k.Name, err)
		}
		if d, err := Decode(doc); k.Single() && (err != nil || d.Kind != k) {
			t.Errorf("%s: the default is a %s: %v", k.Name, d.Kind.Name, err)
		}
		spec := fieldsOf(k.funcs.object)["spec"]
		if spec == nil || spec.Kind() != reflect.Struct {
			continue
		}
		for name := range fieldsOf(spec) {
			if !slices.ContainsFunc(k.Fields(), func(f Field) bool {
				return strings.HasPrefix(strings.ReplaceAll(f.Path, "[]", "")+".", "spec."+name+".")
			}) {
				t.Errorf("%s: spec.%s has no verdict", k.Name, name)
			}
		}
	}
}
