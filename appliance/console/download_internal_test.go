package console

import "testing"

func TestNoPartOfACellIsAFormula(t *testing.T) {
	for cell, want := range map[string]string{
		"=1": "'=1", "a;=3+3": "a;'=3+3", `a;"@b;-1`: `a;'"@b;'-1`, "\t=1\n+2": "\t'=1\n'+2", "a-b; c=d": "a-b; c=d",
	} {
		if got := asText(cell); got != want {
			t.Errorf("%q becomes %q, want %q", cell, got, want)
		}
	}
}
