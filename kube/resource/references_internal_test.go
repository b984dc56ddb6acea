package resource

import (
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// textPaths calls found with the JSON path of each string in t. In a path, [] stands for a list.
func textPaths(t reflect.Type, path []string, found func([]string)) {
	switch t.Kind() {
	case reflect.String:
		found(path)
	case reflect.Pointer:
		textPaths(t.Elem(), path, found)
	case reflect.Slice:
		textPaths(t.Elem(), append(slices.Clip(path), "[]"), found)
	case reflect.Struct:
		for f := range t.Fields() {
			if name, _, _ := strings.Cut(f.Tag.Get("json"), ","); name != "" {
				textPaths(f.Type, append(slices.Clip(path), name), found)
			} else if f.Anonymous {
				textPaths(f.Type, path, found)
			}
		}
	default:
	}
}

// documentWith returns a JSON document that has only a text at a path.
func documentWith(path []string, text string) string {
	switch {
	case len(path) == 0:
		return `"` + text + `"`
	case path[0] == "[]":
		return "[" + documentWith(path[1:], text) + "]"
	}
	return `{"` + path[0] + `": ` + documentWith(path[1:], text) + "}"
}

// A reference that its kind does not list would work everywhere but in Kubernetes.
func TestEachFieldThatLooksLikeAReferenceIsListed(t *testing.T) {
	looksLikeOne := regexp.MustCompile(`^spec\..*((?i:secret|configmap|password|credential)|CA|Ref|[^\]]\.name$)`)
	isNone := []string{
		"Config spec.httpSecret",                            // the value itself
		"Config spec.storage.s3.cloudFront.privateKey.name", // has no effect
	}
	listed := 0
	for _, k := range Kinds() {
		textPaths(k.funcs.object, nil, func(path []string) {
			field := strings.Join(path, ".")
			if !looksLikeOne.MatchString(field) || slices.Contains(isNone, k.Name+" "+field) {
				return
			}
			all, err := k.References([]byte(documentWith(path, "named")))
			if err != nil || !slices.ContainsFunc(all, func(r Reference) bool { return r.Name == "named" }) {
				t.Errorf("%s %s: add it to the references of its form, or to isNone (%v)", k.Name, field, err)
			}
			listed++
		})
	}
	if listed < 7 {
		t.Errorf("only %d fields look like references", listed)
	}
}

func TestOnlyAnObjectStoreNeedsTheStorageSecret(t *testing.T) {
	for storage, want := range map[string]bool{"s3": true, "gcs": true, "azure": true, "ibmcos": true, "pvc": false} {
		all, err := configKind().References([]byte(`{"spec": {"storage": {"` + storage + `": {}}}}`))
		if got := slices.Contains(all, Reference{SecretKind, StorageSecret}); err != nil || got != want {
			t.Errorf("%s: %v (%v)", storage, all, err)
		}
	}
}
