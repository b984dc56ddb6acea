package human_test

import (
	"math/rand/v2"
	"testing"
	"time"

	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/appliance/plain/human"
)

func TestAWrittenDurationCanBeTypedAgain(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	units := []time.Duration{time.Millisecond, time.Second, time.Minute, time.Hour, 24 * time.Hour}
	for range 5000 {
		d := time.Duration(random.IntN(100))*units[random.IntN(len(units))] +
			time.Duration(random.IntN(2)*random.IntN(100))*units[random.IntN(len(units))]
		if got, err := plain.Age(human.Duration(d)); got != d || err != nil {
			t.Fatalf("%v is written as %s, and read as %v (%v)", d, human.Duration(d), got, err)
		}
	}
}

func TestStoredDurationsComeBackInDays(t *testing.T) {
	for stored, want := range map[string]string{
		`"720h0m0s"`: `"30d"`,
		`[{"keep":{"pulledWithin":"60h0m0s"},"every":"10m0s"}]`: `[{"keep":{"pulledWithin":"2d12h"},"every":"10min"}]`,
		`{"tags":["720h0m0s"],"name":"720h0m0s"}`:               `{"tags":["720h0m0s"],"name":"720h0m0s"}`,
	} {
		if got := human.DurationsIn(stored); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
