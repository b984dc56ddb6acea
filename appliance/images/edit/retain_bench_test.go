package edit_test

import (
	"fmt"
	"runtime"
	"syscall"
	"testing"
	"time"
)

// BenchmarkRetention reports the CPU time for the decisions about 100,000 tags of one repository. Each tag has its own
// image. The configurations are in memory.
func BenchmarkRetention(b *testing.B) {
	const tags, kept = 100_000, 10
	for _, c := range []struct{ name, actor string }{{"pushed", "ann"}, {"imported", "ann: import"}} {
		b.Run(c.name, func(b *testing.B) {
			r := newRetained(b, kept)
			for n := range tags {
				r.put(fmt.Sprint("build-", n), c.actor, time.Unix(1e9+int64(n), 0))
			}
			runtime.GC()
			began := cpuTime(b)
			for b.Loop() {
				if got := r.preview().Deleted; got != tags-kept {
					b.Fatalf("retention would delete %d tags", got)
				}
			}
			b.ReportMetric(float64((cpuTime(b)-began).Milliseconds())/float64(b.N), "cpu-ms/op")
		})
	}
}

func cpuTime(b *testing.B) time.Duration {
	b.Helper()
	var used syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &used); err != nil {
		b.Fatal(err)
	}
	return time.Duration(used.Utime.Nano() + used.Stime.Nano())
}
