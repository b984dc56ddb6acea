package meta_test

import (
	"testing"

	"skerry.dev/skerry/meta"
)

func TestAnAccountIsReplacedOnlyAsItWasRead(t *testing.T) {
	t.Parallel()
	w, ctx := newWorld(t), t.Context()
	put := func(name, secret, was string) error {
		return w.ReplaceAccount(ctx, meta.Account{Name: name, Secret: secret}, was, "")
	}
	w.must(put("ops[", "x$1", ""))
	w.wants(put("ops[", "x$2", ""), meta.ErrConflict)
	w.wants(put("Ops[", "x$2", ""), meta.ErrConflict)
	w.must(put("ops{", "x$2", ""))
	before := w.AccessGeneration()
	w.must(put("ops[", "x$2", "x$1"))
	if changed, ok := w.AccessChangedSince(before); !ok || len(changed) != 1 || changed[0].Name != "ops[" {
		t.Errorf("changed: %v, %t; want ops[", changed, ok)
	}
	w.wants(put("ops[", "x$3", "x$1"), meta.ErrConflict)
	w.must(w.DeleteAccount(ctx, "ops[", ""))
	w.wants(put("ops[", "x$3", "x$2"), meta.ErrConflict)
}

func TestANewHashUndoesNoOtherChangeOfTheAccount(t *testing.T) {
	t.Parallel()
	w, ctx := newWorld(t), t.Context()
	w.wants(w.ReplaceHash(ctx, "ann", "x$2", "x$1"), meta.ErrConflict)
	w.wants(w.ReplaceHash(ctx, "ann", "x$2", ""), meta.ErrNotFound)
	w.must(w.PutAccount(ctx, meta.Account{Name: "ann", Secret: "x$1", Admin: true, Groups: []string{"ops"}}))
	w.must(w.ReplaceHash(ctx, "ann", "x$2", "x$1"))
	w.wants(w.ReplaceHash(ctx, "ann", "x$3", "x$1"), meta.ErrConflict)
	if a, err := w.Account("ann"); err != nil || a.Secret != "x$2" || !a.Admin || len(a.Groups) != 1 {
		t.Errorf("account %+v, %v", a, err)
	}
}
