package rounds

import "testing"

func TestTheEnvironmentSelectsAllRounds(t *testing.T) {
	for value, want := range map[string]int{"": 3, "all": 100} {
		t.Setenv("ROUNDS", value)
		if got := Of(3, 100); got != want {
			t.Errorf("ROUNDS=%s: %d rounds, want %d", value, got, want)
		}
	}
}
