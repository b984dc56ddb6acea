package auth_test

import "testing"

func TestOtherSpellingFollowsTheAccounts(t *testing.T) {
	w := newWorld(t)
	expect := func(name, want string) {
		t.Helper()
		if got, err := w.OtherSpelling(name); got != want || err != nil {
			t.Errorf("other spelling of %s: %q, %v; want %q", name, got, err, want)
		}
	}
	w.made("åsa")
	expect("åsa", "")
	expect("ÅSA", "åsa")
	w.made("Åsa") // older versions allowed it
	expect("åsa", "Åsa")
	expect("Åsa", "åsa")
	w.must(w.store.DeleteAccount(t.Context(), "Åsa", ""))
	expect("åsa", "")
	expect("ÅSA", "åsa")
}
