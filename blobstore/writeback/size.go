package writeback

import (
	"slices"
	"time"
)

const (
	windowMin, windowStart, windowMax = 256 << 10, 512 << 10, 128 << 20
	// A window grows to at most growthMax times the measured bytes, because the kernel may have written them before.
	growthMax = 4
	// splitFrom is the smallest window that holds two pieces, so that the disk is not idle between them.
	splitFrom = 640 << 10
	pieceMax  = 16 << 20
	// block is the unit of pieces. No page is larger, so the writer does not change a page that is being written.
	block = 64 << 10

	// A piece may take delayMin on a slow disk. The time rises to delayMax as the disk approaches fastRate, in bytes a
	// second. With shorter pieces, such a disk would lose a tenth of its rate to seeks.
	delayMin, delayMax = 35 * time.Millisecond, 300 * time.Millisecond
	fastRate           = 80e6

	// A piece may also take latencyFactor times as long as a single block, up to latencyDelayMax. A smaller window does
	// not shorten the way to a remote volume, or the queue of another program.
	latencyFactor   = 3
	latencyDelayMax = time.Second
	// The latency is measured at most every latencyEvery. A high value must be confirmed after latencyValid.
	latencyEvery, latencyValid = 250 * time.Millisecond, 5 * time.Second
	// crowdedSize is the least window behind a long queue of another program. A slow disk writes it in under a second.
	crowdedSize = 8 << 20
)

// A sizer derives the size of a window from the times of its pieces.
type sizer struct {
	size      int64            // in bytes
	last      time.Duration    // of the last piece
	latencies [4]time.Duration // of the last single blocks; the lowest counts
	measured  time.Time        // when the newest latency was added
}

// pieceSize returns how many bytes a file hands to the disk at a time.
func (s *sizer) pieceSize() int64 {
	if s.size < splitFrom {
		return s.size / block * block
	}
	return min(s.size/2/block*block, pieceMax)
}

// adjust takes the time of a piece, the size of the window at its start, and all bytes that were written meanwhile.
func (s *sizer) adjust(took time.Duration, sizeAtStart, written int64) {
	s.last = took
	allowed := max(s.rateDelay(), s.latencyDelay())
	ratio := float64(allowed) / float64(max(took, time.Microsecond))
	if took > allowed {
		s.size = max(min(s.size, int64(float64(sizeAtStart)*ratio)), windowMin)
		return
	}
	s.size = max(s.size, min(int64(float64(written)*ratio), growthMax*written, windowMax))
}

func (s *sizer) rateDelay() time.Duration {
	return min(delayMin+time.Duration(s.size)*time.Second/fastRate, delayMax)
}

func (s *sizer) latencyDelay() time.Duration {
	return min(latencyFactor*slices.Min(s.latencies[:]), latencyDelayMax)
}

// wantsLatency reports whether a measurement of the latency could change the size.
func (s *sizer) wantsLatency() bool {
	return s.needsLatency() || (s.last > delayMin/2 && time.Since(s.measured) >= latencyEvery)
}

// needsLatency reports whether the size depends on an old measurement.
func (s *sizer) needsLatency() bool {
	return s.latencyDelay() > s.rateDelay() && time.Since(s.measured) >= latencyValid
}

func (s *sizer) addLatency(took time.Duration) {
	copy(s.latencies[1:], s.latencies[:])
	s.latencies[0], s.measured = took, time.Now()
}

// growIfCrowded enlarges the window if a piece and then a single block were very late. One pause of the disk does not
// explain both. Each piece then waits for another program, so small pieces would hardly advance.
func (s *sizer) growIfCrowded() {
	if min(s.last, s.latencies[0]) > latencyDelayMax {
		s.size = max(s.size, crowdedSize)
	}
}
