package runtime

var (
	noOffset   int64
	skipped    = &noOffset
	wallOffset = &noOffset
)

// SetOffsets adds *all nanoseconds to both clocks, and so to all timers. It adds *wall seconds to the wall clock alone.
func SetOffsets(all, wall *int64) {
	skipped, wallOffset = all, wall
	forcegcperiod = 1 << 62 // otherwise each step would start the garbage collector
}

func nowWithOffsets() (sec int64, nsec int32, mono int64) {
	sec, nsec, mono = time_now()
	offset := *skipped
	sum := int64(nsec) + offset
	return sec + sum/1e9 + *wallOffset, int32(sum % 1e9), mono + offset
}
