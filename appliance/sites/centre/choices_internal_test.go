package centre

import (
	"fmt"
	"testing"
)

func TestAPushDoesNotReadOtherRepositoriesOfARollout(t *testing.T) {
	withRollout(t, `{"repository":"app","newest":1,"order":"pushed"}`, func(w world) {
		cost := func() float64 { return testing.AllocsPerRun(3, func() { w.must(w.resolveAgain()) }) }
		w.release("first")
		few := cost()
		for i := range 50 {
			w.release(fmt.Sprint("b", i))
		}
		w.release("other:v1")
		if many := cost(); many > few+100 {
			w.t.Errorf("%.0f allocations with one tag, and %.0f with 51", few, many)
		}
		w.sends("b49")
	})
}

// resolveAgain does the work that follows any change of the metadata.
func (w world) resolveAgain() error {
	w.resolver.index = 0
	return w.resolveAll(w.t.Context())
}
