package record_test

import (
	"bytes"
	"errors"
	"strings"
	"testing"

	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/meta/metatest"
	"skerry.dev/skerry/meta/record"
)

const (
	lists record.Kind[[]string]    = "List"
	texts record.Kind[record.Text] = "Text"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestStoredBytes(t *testing.T) {
	store := metatest.Open(t)
	long := strings.Repeat("x", 4096)
	must(t, lists.Put(t.Context(), store, "ns", "plain", []string{long}))
	must(t, lists.PutCompressed(t.Context(), store, "ns", "short", []string{"a"}))
	must(t, texts.Put(t.Context(), store, "ns", "text", record.Text(`"<`)))
	for _, c := range []struct{ kind, name, want string }{
		{"List", "plain", `["` + long + `"]`}, {"List", "short", `["a"]`}, {"Text", "text", `"<`},
	} {
		if r, err := store.Resource(c.kind, "ns", c.name); err != nil || string(r.Doc) != c.want {
			t.Errorf("%s: stored %.20q (%v), want %.20q", c.name, r.Doc, err, c.want)
		}
	}
	must(t, texts.PutCompressed(t.Context(), store, "", "long", record.Text(long)))
	if r, err := texts.Stored(store.DB, "", "long"); err != nil || !bytes.HasPrefix(r.Doc, []byte{0x1f, 0x8b}) {
		t.Errorf("stored %.20q (%v), want gzip", r.Doc, err)
	}
	if got, err := texts.Get(store.DB, "", "long"); err != nil || string(got) != long {
		t.Errorf("read %.20q (%v)", got, err)
	}
}

func TestCorruptRecordIsNotMissing(t *testing.T) {
	store := metatest.Open(t)
	for _, doc := range []string{"[", "\x1f\x8b"} {
		_, err := store.PutResource(t.Context(), meta.Resource{Kind: "List", Name: "a", Doc: []byte(doc)})
		must(t, err)
		if err := lists.Load(store.DB, "", "a", new([]string)); err == nil || errors.Is(err, meta.ErrNotFound) {
			t.Errorf("%q: error %v", doc, err)
		}
	}
}

func TestSweepDeletesWhatIsNotKept(t *testing.T) {
	store := metatest.Open(t)
	must(t, lists.Put(t.Context(), store, "kept", "a", []string{"x"}))
	must(t, lists.Put(t.Context(), store, "other", "a", nil))
	must(t, lists.Sweep(t.Context(), store, func(namespace, _ string) bool { return namespace == "kept" }))
	if _, err := lists.Get(store.DB, "other", "a"); !errors.Is(err, meta.ErrNotFound) {
		t.Errorf("swept record: %v, want ErrNotFound", err)
	}
	must(t, lists.Delete(t.Context(), store, "other", "a"))
	value, err := lists.Get(store.DB, "kept", "a")
	must(t, err)
	must(t, lists.Load(store.DB, "other", "a", &value))
	if len(value) != 1 {
		t.Errorf("a missing record changed the value to %q", value)
	}
}
