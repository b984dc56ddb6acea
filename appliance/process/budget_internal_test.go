package process

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"skerry.dev/skerry/appliance/plain"
)

func TestProcessesTogetherLeaveTheReserve(t *testing.T) {
	const total, step = 400 << 20, 1 << 20
	free := int64(total)
	machine := Machine{Free: func() int64 { return free }}
	asked := Memory{Need: 100 << 20, Goal: MemoryMax, Max: MemoryMax}
	steady, _ := machine.budget(asked)
	growing, _ := machine.budget(asked)
	free -= asked.Need
	err := steady.check(asked.Need)
	for used := int64(step); err == nil && used < total; used += step {
		free -= step
		err = growing.check(used)
	}
	if !errors.Is(err, ErrMemory) || free != Reserve-step {
		t.Errorf("%v, with %d MiB free", err, free>>20)
	}
	if err := steady.check(asked.Need); err != nil {
		t.Errorf("the process that does not grow: %v", err)
	}
}

func TestTimeForALoweredGoalIsNotTheFaultOfTheInput(t *testing.T) {
	for _, c := range []struct {
		free, used int64 // in MiB
		want       error
	}{{4000, 300, plain.ErrLimit}, {264, 20, plain.ErrLimit}, {264, 150, ErrMemory}} {
		synctest.Test(t, func(t *testing.T) {
			machine := Machine{Free: func() int64 { return c.free << 20 }}
			memory, _ := machine.budget(Memory{Goal: 300 << 20, Max: MemoryMax})
			usage := func() (time.Duration, int64) { return time.Hour, c.used << 20 }
			if err := new(Job).watch(t.Context(), nil, memory, usage); !errors.Is(err, c.want) {
				t.Errorf("%+v: %v", c, err)
			}
		})
	}
}
