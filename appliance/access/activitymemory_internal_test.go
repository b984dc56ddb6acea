package access

import (
	"strconv"
	"testing"

	"skerry.dev/skerry/appliance/api"
)

func TestAListDecodesOnlyTheSlotsThatHaveChanged(t *testing.T) {
	_, start := activityWorld(t)
	writer, reader := start("writer"), start("reader")
	push := func(n int) {
		for i := range n {
			writer.Audit.recent.add(api.Activity{Act: "push", Reference: "v" + strconv.Itoa(i), Result: "done"})
		}
		writer.saveActivities(t.Context())
	}
	listed := 0
	list := func() {
		history, err := reader.History()
		if err != nil {
			t.Fatal(err)
		}
		listed = len(history.Activities)
	}

	const pushes = 10*activitySlot + 1
	push(pushes)
	if allocations := testing.AllocsPerRun(3, list); allocations > 2*pushes || listed != pushes {
		t.Errorf("a repeated list of %d activities takes %.0f allocations", listed, allocations)
	}

	push(1)
	if list(); listed != pushes+1 {
		t.Errorf("after another push, the list has %d activities", listed)
	}

	reader.decodedSlots.expire(slotsKept)
	if len(reader.decodedSlots.byName) == 0 {
		t.Error("slots that were just read have expired")
	}
	if kept := start("writer").decodedSlots.byName; len(kept) > 0 {
		t.Errorf("a start keeps %d slots in memory", len(kept))
	}
}
