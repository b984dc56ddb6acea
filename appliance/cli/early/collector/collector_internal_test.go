package collector

import (
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"testing"
)

func TestOnlyTheFirstCollectionIsDelayed(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(100))
	delayFirstCollection()
	percent := []metrics.Sample{{Name: "/gc/gogc:percent"}}
	for range 10_000 {
		runtime.GC()
		metrics.Read(percent)
		if percent[0].Value.Uint64() == 100 {
			return
		}
	}
	t.Errorf("the percentage stays at %d", percent[0].Value.Uint64())
}
