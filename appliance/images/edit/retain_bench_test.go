package edit_test

import (
	"context"
	"fmt"
	"runtime"
	"syscall"
	"testing"
	"time"

	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/meta/metatest"
)

// BenchmarkRetention reports the CPU time for the decisions about 100,000 tags of one repository. Each tag has its own
// image. The configurations are in memory.
func BenchmarkRetention(b *testing.B) {
	const tags, kept = 100_000, 10
	for _, c := range []struct{ name, actor string }{{"pushed", "ann"}, {"imported", "ann: import"}} {
		b.Run(c.name, func(b *testing.B) {
			log := &batchLog{db: metatest.Open(b).DB}
			r := newRetained(b, meta.NewStore(log.db, log, meta.StoreConfig{}), kept)
			for n := range tags {
				r.put(fmt.Sprint("build-", n), c.actor, time.Unix(1e9+int64(n), 0))
			}
			if err := log.flush(); err != nil {
				b.Fatal(err)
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

// A batchLog fills a database quickly, with many commands in one transaction. It assumes that all commands succeed.
type batchLog struct {
	db       *meta.DB
	indexes  []uint64
	commands [][]byte
	success  []byte // the result of the first command
}

func (l *batchLog) Propose(_ context.Context, command []byte) (result []byte, err error) {
	applied, _ := l.db.Position()
	l.commands = append(l.commands, command)
	l.indexes = append(l.indexes, applied+uint64(len(l.commands)))
	if applied == 0 || len(l.commands) == 4000 {
		err = l.flush()
	}
	return l.success, err
}

func (l *batchLog) flush() error {
	results, err := l.db.Apply(l.indexes, l.commands, nil)
	if err != nil {
		return err
	}
	if l.success == nil {
		l.success = results[0]
	}
	l.indexes, l.commands = nil, nil
	return l.db.Checkpoint(l.db.Position())
}
