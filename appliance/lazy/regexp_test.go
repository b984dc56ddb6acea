package lazy_test

import (
	"testing"

	"skerry.dev/skerry/appliance/lazy"
)

func TestAnUnusedInvalidExpressionFailsTheTests(t *testing.T) {
	defer func() {
		if recover() == nil {
			t.Error("the expression was accepted")
		}
	}()
	lazy.Regexp(`(`)
}
