package objects_test

import (
	"errors"
	"strings"
	"testing"

	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

func TestOnlyNewFieldsOfFleetsWaitForAnOlderNode(t *testing.T) {
	n := newNode(t)
	_, err := n.Meta.PutNode(t.Context(), meta.Node{Server: "old", Name: "old", Level: 11}, "")
	n.must(err)
	pin := `"revision": "sha256:` + strings.Repeat("0", 64) + `"`
	for _, c := range []struct {
		kind, spec string
		want       error
	}{
		{resource.SiteKind, `{}`, nil},
		{resource.SiteKind, `{"managed": true}`, meta.ErrLevel},
		{resource.RolloutKind, `{"images": [{"repository": "app", "newest": 1}]}`, nil},
		{resource.RolloutKind, `{"images": [{"repository": "team/*"}]}`, meta.ErrLevel},
		{resource.RolloutKind, `{"images": [{"repository": "app", "order": "pushed"}]}`, meta.ErrLevel},
		{resource.RolloutKind, `{"images": [{"repository": "app"}], ` + pin + `}`, meta.ErrLevel},
	} {
		if _, err := n.Apply(t.Context(), []byte(object(c.kind, "a", c.spec)), false); !errors.Is(err, c.want) {
			t.Errorf("%s: got %v, want %v", c.spec, err, c.want)
		}
	}
}

func TestApplyNamesEachMistypedRepository(t *testing.T) {
	n := newNode(t)
	a := n.apply(resource.RolloutKind, "a", `{"sites": {}, "images": [{"repository": "a"}, {"repository": "b/*"}]}`)
	for _, want := range []string{"selects all sites", "repository a not found", "repository b/* not found"} {
		if !strings.Contains(strings.Join(a.Warnings, "\n"), want) {
			t.Errorf("the warnings %q lack %q", a.Warnings, want)
		}
	}
}
