package access

import (
	"crypto/sha256"
	"encoding/json"
	"maps"
	"sync"
	"time"

	"skerry.dev/skerry/appliance/api"
)

// slotsKept is how long a decoded slot stays in memory after its last use.
const slotsKept = 10 * time.Minute

// decodedSlots remembers the activities of the stored slots. Each list reads all slots of all nodes, but only the
// newest slot of a log changes. The zero value is ready to use. It is safe for concurrent use.
type decodedSlots struct {
	mu     sync.Mutex // guards byName
	byName map[string]decodedSlot
}

type decodedSlot struct {
	sum        [sha256.Size]byte // of the stored text
	activities []api.Activity
	used       time.Time
}

// decode returns the activities in the stored text of a slot. The caller must not change them.
func (d *decodedSlots) decode(name string, text []byte) ([]api.Activity, error) {
	sum := sha256.Sum256(text)
	d.mu.Lock()
	defer d.mu.Unlock()

	slot := d.byName[name]
	if slot.sum != sum {
		slot = decodedSlot{sum: sum}
		if err := json.Unmarshal(text, &slot.activities); err != nil {
			return nil, err
		}
	}

	if d.byName == nil {
		d.byName = map[string]decodedSlot{}
	}
	slot.used = time.Now()
	d.byName[name] = slot
	return slot.activities, nil
}

// expire drops each slot that was last read at least idle ago.
func (d *decodedSlots) expire(idle time.Duration) {
	d.mu.Lock()
	defer d.mu.Unlock()
	maps.DeleteFunc(d.byName, func(_ string, slot decodedSlot) bool { return time.Since(slot.used) >= idle })
}
