package resource

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math"
	"reflect"
	"strconv"
	"strings"

	"k8s.io/apimachinery/pkg/api/resource"

	"skerry.dev/skerry/appliance/lazy"
)

var longExponent = lazy.Regexp(`[eE][+-]?0*[1-9]\d\d`)

// maybeExtreme is true for all JSON that has an extreme quantity, and for little else. It looks for 30 digits in a row,
// and for an exponent of 3 digits at the end of a word. A regular expression would take as long as reading the JSON.
func maybeExtreme(doc []byte) bool {
	digits := 0 // directly before c
	for i, c := range doc {
		switch {
		case digits == 30:
			return true
		case '0' <= c && c <= '9', c == '.':
			digits++
			continue
		case digits >= 3 && (c < 'a' || c > 'z') && c != '-': // not in a digest or a UID
			before := bytes.TrimRight(doc[:i-digits], "+-")
			if bytes.HasSuffix(before, []byte("e")) || bytes.HasSuffix(before, []byte("E")) {
				return true
			}
		}
		digits = 0
	}
	return false
}

// extreme reports whether a value from JSON is too long or has too large an exponent for a quantity. Kubernetes' type
// writes out all digits to read or compare a quantity, which takes hours for 1e999999999 or 1e-999999999.
func extreme(value any) bool {
	switch value.(type) {
	case string, json.Number, float64:
		text := fmt.Sprint(value)
		return len(text) > quantityBytesMax || longExponent().MatchString(text)
	}
	return false
}

// Unmarshal is [json.Unmarshal] for objects that are stored here or in a Kubernetes cluster. Such objects must open,
// and may have quantities that [Decode] refuses. Unmarshal reads these as the largest or the smallest amount.
func Unmarshal(doc []byte, into any) error {
	if !maybeExtreme(doc) {
		return json.Unmarshal(doc, into)
	}
	var tree any
	in := json.NewDecoder(bytes.NewReader(doc))
	in.UseNumber()
	if err := in.Decode(&tree); err != nil {
		return err
	}
	doc, err := json.Marshal(replaceExtremeQuantities(tree, reflect.TypeOf(into)))
	if err != nil {
		return err
	}
	return json.Unmarshal(doc, into)
}

// replaceExtremeQuantities replaces the extreme quantities in the JSON of a type.
func replaceExtremeQuantities(tree any, t reflect.Type) any {
	for t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	if t == reflect.TypeFor[resource.Quantity]() && extreme(tree) {
		if strings.Contains(strings.ToLower(fmt.Sprint(tree)), "e-") {
			return "1n"
		}
		return strconv.FormatInt(math.MaxInt64, 10)
	}
	switch node := tree.(type) {
	case []any:
		for i := 0; i < len(node) && t.Kind() == reflect.Slice; i++ {
			node[i] = replaceExtremeQuantities(node[i], t.Elem())
		}
	case map[string]any:
		for name, value := range node {
			if field := fieldType(t, name); field != nil {
				node[name] = replaceExtremeQuantities(value, field)
			}
		}
	}
	return tree
}

// fieldType returns the type into which [json.Unmarshal] reads a field of t, in any letter case. It returns nil if t
// has no such field.
func fieldType(t reflect.Type, name string) reflect.Type {
	if t.Kind() == reflect.Map {
		return t.Elem()
	}
	if t.Kind() == reflect.Struct {
		for known, field := range fieldsOf(t) {
			if strings.EqualFold(known, name) {
				return field
			}
		}
	}
	return nil
}
