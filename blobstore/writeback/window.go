package writeback

import (
	"cmp"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// overdue is the age from which a piece holds up only its own file.
	overdue = 2 * time.Second
	// idleMax is the pause after which a window starts small again, because the disk may have become slower.
	idleMax = 5 * time.Second
	// recheck is how often a waiting writer looks for overdue pieces and for a stall.
	recheck = 250 * time.Millisecond
)

// A Window limits the bytes that its files have in the queue of one disk. It is safe for concurrent use.
type Window struct {
	stalled func() error
	turn    chan struct{} // has a value while a writer waits for room; the others queue behind it
	backlog atomic.Int64  // bytes of awaited files that were not handed to the disk yet

	mu      sync.Mutex // guards the rest, and File.lost; never held during I/O
	sizer   sizer
	running []*piece
	written int64         // bytes of all finished pieces
	active  time.Time     // when the last piece finished
	changed chan struct{} // closed and replaced when a piece finishes
}

// A piece is a range of a file that the disk is writing.
type piece struct {
	file           *File
	offset, length int64
	timesLatency   bool // it is a single block, and is alone in the queue
	first          bool // no piece was running at its start, not even an overdue one

	begun                       time.Time
	sizeAtStart, writtenAtStart int64 // of the window
}

func (p *piece) overdue() bool { return time.Since(p.begun) >= overdue }

// NewWindow returns an empty window. While stalled returns an error, writers get that error after five minutes.
func NewWindow(stalled func() error) *Window {
	return &Window{
		stalled: stalled, turn: make(chan struct{}, 1), changed: make(chan struct{}), sizer: sizer{size: windowStart},
	}
}

func (w *Window) pieceSize() int64 {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.pieceSizeLocked()
}

func (w *Window) pieceSizeLocked() int64 {
	if len(w.running) == 0 && time.Since(w.active) > idleMax {
		w.sizer.size = windowStart
	}
	return w.sizer.pieceSize()
}

// await blocks until done returns true, or the disk is stalled and f's patience is over. It calls done with mu held.
func (w *Window) await(f *File, done func() bool) error {
	begun := time.Now()
	for {
		w.mu.Lock()
		ok, changed := done(), w.changed
		w.mu.Unlock()
		if ok {
			return nil
		}
		if err := w.stalled(); err != nil && time.Since(begun) >= f.patience() {
			return err
		}
		select {
		case <-changed:
		case <-time.After(recheck):
		}
	}
}

// admit waits for room, and adds p to the running pieces. It may shorten p. Unless it fails, the caller must call
// finish.
func (w *Window) admit(p *piece) error {
	if err := w.await(p.file, func() bool { return !w.hasOverdueLocked(p.file) }); err != nil {
		return err
	}

	w.turn <- struct{}{}
	defer func() { <-w.turn }()
	return w.await(p.file, func() bool { return w.tryAdmitLocked(p) })
}

// admitIfFree is admit without a wait. It reports whether p was added.
func (w *Window) admitIfFree(p *piece) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	othersWait := len(w.turn) > 0
	return !othersWait && !w.hasOverdueLocked(p.file) && w.tryAdmitLocked(p)
}

func (w *Window) hasOverdueLocked(f *File) bool {
	return slices.ContainsFunc(w.running, func(p *piece) bool { return p.file == f && p.overdue() })
}

func (w *Window) tryAdmitLocked(p *piece) bool {
	var queued int64
	for _, other := range w.running {
		if other.overdue() {
			continue
		}
		if other.timesLatency {
			return false // p could pass it, and would then count as latency
		}
		queued += other.length
	}
	length := min(p.length, w.pieceSizeLocked())
	if queued+length/2 > w.sizer.size {
		return false
	}
	if queued > 0 && w.sizer.needsLatency() {
		return false // only an empty queue shows the latency
	}

	p.length, p.first = length, len(w.running) == 0
	p.timesLatency = queued == 0 && w.sizer.wantsLatency()
	if p.timesLatency {
		p.length = block
	}
	p.begun, p.sizeAtStart, p.writtenAtStart = time.Now(), w.sizer.size, w.written
	w.running = append(w.running, p)
	return true
}

// finish frees the room of p, and keeps its error.
func (w *Window) finish(p *piece, err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	p.file.lost = cmp.Or(p.file.lost, err)
	w.running = slices.DeleteFunc(w.running, func(other *piece) bool { return other == p })
	close(w.changed)
	w.changed = make(chan struct{})
	if err != nil {
		return
	}

	w.written += p.length
	w.active = time.Now()
	if p.timesLatency {
		w.sizer.addLatency(time.Since(p.begun))
		if p.first {
			w.sizer.growIfCrowded()
		}
		return
	}
	w.sizer.adjust(time.Since(p.begun), p.sizeAtStart, w.written-p.writtenAtStart)
}
