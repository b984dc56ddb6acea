package meta

import (
	"sort"
	"sync"
)

// totalsKept is the number of commands after which the checksum is remembered.
const totalsKept = 4096

// A totalsLog has the checksum of the database after each recent command, and not after each batch, because batches
// differ between nodes. It is safe for concurrent use.
type totalsLog struct {
	mu      sync.Mutex
	entries []totalAt // ascending; empty while the checksums are unknown
}

type totalAt struct{ index, total uint64 }

// reset starts again with the state at index.
func (l *totalsLog) reset(index uint64, s *expectedTotals) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.entries = nil
	if s.known {
		l.entries = []totalAt{{index, s.totals.combined()}}
	}
}

func (l *totalsLog) add(batch []totalAt) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.entries) > 0 {
		l.entries = append(l.entries, batch...)
		l.entries = l.entries[max(0, len(l.entries)-totalsKept):]
	}
}

// TotalAt returns the checksum of all records as of a log index, which must be the same on all nodes (I10). All
// commands up to index must be applied. It returns false if that state is too old, or if the records of an older
// release are not adopted yet. It reads only memory.
func (db *DB) TotalAt(index uint64) (total uint64, known bool) {
	l := &db.recent
	l.mu.Lock()
	defer l.mu.Unlock()
	n := sort.Search(len(l.entries), func(i int) bool { return l.entries[i].index > index })
	if n == 0 {
		return 0, false
	}
	return l.entries[n-1].total, true
}
