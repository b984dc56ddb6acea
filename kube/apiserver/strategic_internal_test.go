package apiserver

import (
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/strategicpatch"
)

// owned returns an object with a list whose items have the key uid.
func owned(n int) []byte {
	items := make([]string, n)
	for i := range items {
		items[i] = fmt.Sprintf(`{"uid":"%d","name":"old","kind":"A"}`, i)
	}
	return []byte(`{"metadata":{"name":"a","ownerReferences":[` + strings.Join(items, ",") + `]}}`)
}

// A long list gets the items that Kubernetes' library gives it.
func FuzzStrategicMerge(f *testing.F) {
	for _, seed := range []string{
		`"ownerReferences":[{"uid":"1","name":"new","kind":null},{"uid":"x"},{"uid":"2","$patch":"delete"}]`,
		`"ownerReferences":[{"uid":"1","name":"new"},{"uid":"1","$patch":"delete"}],"name":"b"`,
		`"ownerReferences":[{"$patch":"replace"},{"uid":"x"}]`, `"ownerReferences":null`, `"ownerReferences":[{}]`,
		`"$setElementOrder/ownerReferences":[{"uid":"x"},{"uid":"1"}],"ownerReferences":[{"uid":"x"}]`,
		`"$patch":"replace","ownerReferences":[{"uid":"x"}]`,
	} {
		f.Add(seed)
	}
	old := owned(shortListMax + 1)
	f.Fuzz(func(t *testing.T, fields string) {
		defer func() { _ = recover() }() // package patch turns the panics of the library into errors
		read := func(text []byte, err error) (m corev1.ConfigMap, ok bool) {
			ok = err == nil && json.Unmarshal(text, &m) == nil
			slices.SortStableFunc(m.OwnerReferences, func(a, b metav1.OwnerReference) int {
				return strings.Compare(string(a.UID), string(b.UID))
			})
			return m, ok
		}
		patch := []byte(`{"metadata":{` + fields + `}}`)
		want, valid := read(strategicpatch.StrategicMergePatch(old, patch, new(corev1.ConfigMap)))
		got, merged := read(strategicMerge(old, patch, new(corev1.ConfigMap)))
		if valid && (!merged || !reflect.DeepEqual(got, want)) {
			t.Errorf("got %v, want %v", got, want)
		}
	})
}

// The library would put the new item first, after it has compared all items with each other.
func TestALongListIsMergedByItsKeys(t *testing.T) {
	patch := `{"metadata":{"ownerReferences":[{"uid":"x"},{"uid":"0","$patch":"delete"},{"uid":"1","name":"new"}]}}`
	got, err := strategicMerge(owned(1000), []byte(patch), new(corev1.ConfigMap))
	if err != nil || !strings.Contains(string(got), `[{"kind":"A","name":"new","uid":"1"},`) ||
		!strings.HasSuffix(string(got), `"uid":"999"},{"uid":"x"}]}}`) {
		t.Errorf("got %.200s, %v", got, err)
	}
}
