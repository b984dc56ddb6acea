package history

import (
	"fmt"
	"strconv"
	"strings"
)

// stoppedSuffix ends the mark of a leader that has stopped while it was the only user of the bucket.
const stoppedSuffix = "-stopped"

// A mark is an object in the bucket. Its name shows that a history has reached a position.
type mark struct {
	position
	name string
}

// newMark returns a mark with a name that is never used again. So a delayed request cannot remove a later mark.
func newMark(p position, suffix string) mark {
	return mark{p, fmt.Sprintf("%s-%d-%s%s", p.run, p.index, randomID(), suffix)}
}

// parseMark returns false for an object that is not a mark.
func parseMark(name string) (m mark, valid bool) {
	parts := strings.Split(strings.TrimSuffix(name, stoppedSuffix), "-")
	if len(parts) != 3 {
		return m, false
	}
	index, err := strconv.ParseUint(parts[1], 10, 64)
	return mark{position{parts[0], index}, name}, err == nil
}

func (m mark) stopped() bool { return strings.HasSuffix(m.name, stoppedSuffix) }
