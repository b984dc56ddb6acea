package meta_test

import (
	"fmt"
	"slices"
	"testing"

	"skerry.dev/skerry/meta"
)

// swapSecrets creates ten secrets of one size in one command, and deletes them in another.
func (w *world) swapSecrets(size int) {
	var create, remove []meta.SecretSwap
	for i := range 10 {
		name, value := fmt.Sprint("swapped", i), make([]byte, size)
		create = append(create, meta.SecretSwap{Name: name, Value: value})
		remove = append(remove, meta.SecretSwap{Name: name, Was: value})
	}
	w.must(w.SwapSecrets(w.t.Context(), create, "root"))
	w.must(w.SwapSecrets(w.t.Context(), remove, "root"))
}

func TestSecretsAreSwappedAllOrNone(t *testing.T) {
	w, ctx := newWorld(t), t.Context()
	one, two, empty := []byte("1"), []byte("2"), []byte{}
	want := func(values map[string][]byte) {
		t.Helper()
		for name, want := range values {
			got, err := w.SecretOrNil(name)
			if err != nil || !slices.Equal(got, want) || (got == nil) != (want == nil) {
				t.Errorf("%s is %#v (%v), want %#v", name, got, err, want)
			}
		}
	}
	w.must(w.PutSecret(ctx, "a", one))
	w.must(w.PutSecret(ctx, "empty", nil))
	first := meta.SecretSwap{Name: "a", Was: one, Value: two}
	for _, c := range []struct {
		second meta.SecretSwap
		want   error
	}{
		{meta.SecretSwap{Name: "absent", Was: one}, meta.ErrConflict},
		{meta.SecretSwap{Name: "absent", Was: empty}, meta.ErrConflict},
		{meta.SecretSwap{Name: "empty", Value: one}, meta.ErrConflict},
		{meta.SecretSwap{Name: "empty", Was: one}, meta.ErrConflict},
		{meta.SecretSwap{Name: "", Value: one}, meta.ErrName},
		{meta.SecretSwap{Name: "large", Value: make([]byte, 64<<10+1)}, meta.ErrName},
		{first, meta.ErrName},
	} {
		w.wants(w.SwapSecrets(ctx, []meta.SecretSwap{first, c.second}, "root"), c.want)
		want(map[string][]byte{"a": one, "empty": empty, "absent": nil})
	}
	many := make([]meta.SecretSwap, 1001)
	for i := range many {
		many[i].Name = fmt.Sprint(i)
	}
	w.wants(w.SwapSecrets(ctx, many, "root"), meta.ErrName)

	before := w.AccessGeneration()
	all := []meta.SecretSwap{first, {Name: "empty", Was: empty}, {Name: "new", Value: empty}, {Name: "absent"}}
	w.must(w.SwapSecrets(ctx, all, "root"))
	want(map[string][]byte{"a": two, "empty": nil, "new": empty, "absent": nil})
	if w.AccessGeneration() == before {
		t.Error("the generation has not changed, so no reader would load the new keys")
	}
	w.wants(w.SwapSecrets(ctx, all, "root"), meta.ErrConflict)
}
