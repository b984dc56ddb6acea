package centre

import (
	"strconv"
	"testing"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/sites"
	"skerry.dev/skerry/meta/metatest"
)

func TestNothingIsKnownOfASiteAfterTenUnansweredStates(t *testing.T) {
	c, s := New(Config{Meta: metatest.Open(t)}), &site{name: "mine", uid: "1"}
	var last contact
	for n := range writtenMax + 3 {
		state := sites.State{State: digest.FromString(strconv.Itoa(n % 2)), DesiredState: &sites.DesiredState{}}
		salted, added, err := c.recordWritten(t.Context(), s, state)
		if err != nil || !added || salted == last.Report.State {
			t.Fatalf("state %d is not new: %v", n, err)
		}
		if again, added, err := c.recordWritten(t.Context(), s, state); err != nil || added || again != salted {
			t.Fatalf("state %d is new on a second disk: %v", n, err)
		}
		if n == 0 {
			last.Report.State = salted
		}
		l, err := c.login(s)
		if known := c.stock(l, &last, state) != nil; err != nil || known != (n <= writtenMax) {
			t.Errorf("at state %d, the images are known: %t (%v)", n, known, err)
		}
	}
}
