package apiserver

import (
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/json"
	"k8s.io/apimachinery/pkg/util/strategicpatch"

	"skerry.dev/skerry/appliance/plain"
)

// Kubernetes' library compares each item of a list with all others, which takes minutes for 10,000 tags.
const (
	shortListMax   = 100  // items of a list with keys that the library merges
	keylessListMax = 1000 // items of a list without keys
)

// Directives in a strategic merge patch.
const (
	directive      = "$patch"
	orderDirective = "$setElementOrder/"
)

// strategicMerge applies a strategic merge patch to the JSON of an object like into.
func strategicMerge(old, text []byte, into runtime.Object) ([]byte, error) {
	schema, err := strategicpatch.NewPatchMetaFromStruct(into)
	if err != nil {
		return nil, err
	}
	var doc, patch map[string]any
	if err := json.Unmarshal(old, &doc); err != nil {
		return nil, err
	}
	if err := json.Unmarshal(text, &patch); err != nil {
		return nil, err
	}
	if doc, err = mergeFields(doc, patch, schema); err != nil {
		return nil, err
	}
	return json.Marshal(doc)
}

func mergeFields(doc, patch map[string]any, schema strategicpatch.LookupPatchMeta) (map[string]any, error) {
	if err := mergeLongLists(doc, patch, schema); err != nil {
		return nil, err
	}
	return strategicpatch.StrategicMergeMapPatchUsingLookupPatchMeta(doc, patch, schema)
}

// mergeLongLists merges the long lists of a patch into doc, and takes them out of the patch.
func mergeLongLists(doc, patch map[string]any, schema strategicpatch.LookupPatchMeta) (err error) {
	if doc == nil || patch[directive] != nil { // the library replaces or deletes all fields
		return nil
	}
	for name, value := range patch {
		switch value := value.(type) {
		case map[string]any:
			if inner, _, unknown := schema.LookupPatchMetadataForStruct(name); unknown == nil {
				fields, _ := doc[name].(map[string]any)
				err = mergeLongLists(fields, value, inner)
			}
		case []any:
			err = mergeLongList(doc, patch, name, schema)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// mergeLongList merges the list that a field of the patch has or orders, if the list is long. Such a list keeps its
// order, and new items come last.
func mergeLongList(doc, patch map[string]any, field string, schema strategicpatch.LookupPatchMeta) error {
	name := strings.TrimPrefix(field, orderDirective)
	given, _ := patch[field].([]any)
	have, _ := doc[name].([]any)
	if len(have)+len(given) <= shortListMax {
		return nil
	}
	inner, about, err := schema.LookupPatchMetadataForSlice(name)
	if err != nil || about.GetPatchMergeKey() == "" {
		if len(given) > keylessListMax {
			return plain.Limitf("%.100s has %d items, and the limit is %d", field, len(given), keylessListMax)
		}
		return nil
	}
	delete(patch, orderDirective+name)
	if changes, is := patch[name].([]any); is {
		delete(patch, name)
		doc[name], err = mergeItems(have, changes, about.GetPatchMergeKey(), inner)
	}
	return err
}

// mergeItems merges items that have the same value in the field key. As in Kubernetes, the items to delete go first.
func mergeItems(have, changes []any, key string, schema strategicpatch.LookupPatchMeta) ([]any, error) {
	field := func(item any, name string) any {
		fields, _ := item.(map[string]any)
		return fields[name]
	}
	gone, merged := map[any]bool{}, []map[string]any{}
	for _, item := range changes {
		id, named := field(item, key).(string)
		switch what := field(item, directive); {
		case what == "replace":
			have = nil
		case named && what == "delete":
			gone[id] = true
		case named && what == nil:
			merged = append(merged, item.(map[string]any)) //nolint:forcetypeassert // it has a field
		default:
			return nil, fmt.Errorf("an item needs the field %s, and its %s can only be delete or replace", key, directive)
		}
	}
	have = slices.DeleteFunc(have, func(item any) bool { return gone[field(item, key)] })
	places := map[any]int{}
	for i, item := range have {
		places[field(item, key)] = i
	}
	for _, item := range merged {
		i, known := places[item[key]]
		if !known {
			places[item[key]] = len(have)
			have = append(have, item)
			continue
		}
		old, _ := have[i].(map[string]any)
		var err error
		if have[i], err = mergeFields(old, item, schema); err != nil {
			return nil, err
		}
	}
	return have, nil
}
