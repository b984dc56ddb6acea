package cmdutil

import (
	"encoding/json"
	"testing"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/meta"
)

func TestEmptyListsAreNotNull(t *testing.T) {
	type part struct {
		Names []string        `json:"names"`
		Raw   json.RawMessage `json:"raw"`
		Few   []string        `json:"few,omitempty"`
	}
	for _, c := range []struct {
		value any
		want  string
	}{
		{[]meta.TagRule(nil), `[]`},
		{[]meta.TagEvent(nil), `[]`},
		{api.ReloadReport{}, `{"changes":[]}`},
		{part{}, `{"names":[],"raw":null}`},
		{&part{}, `{"names":[],"raw":null}`},
		{map[string]any{"a": []part{{}}, "b": []string(nil), "c": nil}, `{"a":[{"names":[],"raw":null}],"b":[],"c":null}`},
		{json.RawMessage(`{"a":1}`), `{"a":1}`},
		{nil, `null`},
	} {
		if text, err := json.Marshal(withLists(c.value)); err != nil || string(text) != c.want {
			t.Errorf("%T: %s, %v; want %s", c.value, text, err, c.want)
		}
	}
}
